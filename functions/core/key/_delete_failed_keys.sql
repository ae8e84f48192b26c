-- Deletes the rows of deleted tasks from failed_key. It skips a row that _record_successors has locked, because waiting could deadlock.
-- Such a row stays permanently, but affects no other task.
create or replace function pgqueue._delete_failed_keys(p_namespace text, p_task_ids uuid[])
returns void
language plpgsql
volatile
strict
as $$
begin
	delete from pgqueue.failed_key f
	where f.namespace = p_namespace and f.ctid = any (array(
		select k.row_id
		from unnest(p_task_ids) i (id)
		cross join lateral (
			select o.ctid as row_id from pgqueue.failed_key o
			where o.namespace = p_namespace and o.task_id = i.id
			limit 1
			for update skip locked
		) k));
end
$$;
