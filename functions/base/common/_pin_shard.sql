-- Prevents Citus from moving a namespace's shards until the transaction ends, and returns the namespace. Only functions that
-- _adapt_functions has rewritten call it.
--
-- A move waits for transactions that have written to the shard, but not for those that have only locked rows. Such a transaction would lose
-- its locks, and the ctids that it has read would refer to different rows on the new node. The DELETE below matches and reads no row, but
-- makes the transaction count as a writer.
create or replace function pgqueue._pin_shard(p_namespace text)
returns text
language plpgsql
volatile
strict
as $$
begin
	delete from pgqueue.task t where t.namespace = p_namespace and t.claimable is null and t.claimable is not null;
	return p_namespace;
end
$$;
