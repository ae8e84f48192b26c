-- Deletes the rows in failure_record of those deleted tasks that were failure tasks.
create or replace function pgqueue._delete_failure_records(p_namespace text, p_task_ids uuid[])
returns void
language plpgsql
volatile
as $$
begin
	delete from pgqueue.failure_record r
	where r.namespace = p_namespace and r.ctid = any (array(
		select k.row_id
		from unnest(p_task_ids) d (task_id)
		cross join lateral (
			select o.ctid as row_id from pgqueue.failure_record o where o.namespace = p_namespace and o.task_id = d.task_id limit 1
		) k));
end
$$;
