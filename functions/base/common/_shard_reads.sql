-- The Citus version of _claim_reads: returns the same read counter, for the namespace's shard of task_claim_idx. _adapt_functions rewrites
-- _claim_reads to call this function.
--
-- The query names claim_position only so that Citus runs the statistics functions on the node that has the shard. No row is expected to
-- have the key 0, so count(*) adds nothing. The aggregate only makes the query return one row.
create or replace function pgqueue._shard_reads(p_namespace text)
returns bigint
language plpgsql
volatile
as $$
declare
	v_index text;
	v_reads bigint;
begin
	execute 'select ''pgqueue.task_claim_idx_'' || get_shard_id_for_distribution_column(''pgqueue.task_live'', $1)'
		into v_index using p_namespace;
	select count(*) + pg_stat_get_xact_tuples_returned(to_regclass(v_index)) + pg_stat_get_xact_blocks_fetched(to_regclass(v_index))
	into v_reads
	from pgqueue.claim_position p
	where p.namespace = p_namespace and p.key = 0;
	return v_reads;
end
$$;
