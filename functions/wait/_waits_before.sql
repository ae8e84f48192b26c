-- Whether so many tasks of the same queue wait for a resource key and come before this task, as the key has places. Then none of these is for this task.
create or replace function pgqueue._waits_before(p_namespace text, p_key text, p_task pgqueue.claimed_task, p_places integer)
returns boolean
language plpgsql
stable
as $$
begin
	return exists (
		select
		from (
			select t.priority, t.run_after, t.id
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.waits_for = pgqueue._key_wait(p_key) and t.queue = p_task.queue and t.status = 'READY'
			order by t.priority desc, t.run_after, t.id
			offset p_places - 1
			limit 1
		) w
		where (-w.priority, w.run_after, w.id) < (-p_task.priority, p_task.run_after, p_task.id));
end
$$;
