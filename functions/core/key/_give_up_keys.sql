-- Deletes the rows of active keys that a batch has acquired, so that _enqueue finds them unused. retry_many calls it too. The keys
-- stay reserved, because another transaction that inserts one must wait until this transaction ends.
--
-- Only rows with the batch's sorted task IDs, p_ids, are deleted. Above READ COMMITTED, a key can have a second visible row: one that
-- another transaction deleted after this transaction's snapshot.
create or replace function pgqueue._give_up_keys(p_namespace text, p_ids uuid[], p_lock_keys uuid[])
returns void
language plpgsql
volatile
as $$
begin
	delete from pgqueue.unique_lock l
	where l.namespace = p_namespace and l.ctid = any (array(
		select (
			select u.ctid from pgqueue.unique_lock u
			where u.namespace = p_namespace and u.key = k.key and u.task_id between p_ids[1] and p_ids[cardinality(p_ids)])
		from unnest(p_lock_keys) k (key)));
end
$$;
