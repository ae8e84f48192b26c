-- For each of the first 10,000 due schedules, the queue that its task will go to.
create or replace function pgqueue._due_schedule_queues(p_namespace text, p_now timestamptz)
returns text[]
language plpgsql
stable
as $$
begin
	return array(
		select coalesce(s.task ->> 'queue',
			(select y.queue from pgqueue.task_type y where y.namespace = p_namespace and y.name = s.task ->> 'task_name' limit 1), 'default')
		from pgqueue.schedule s
		where s.namespace = p_namespace and s.due_at <= p_now
		order by s.due_at
		limit 10000);
end
$$;
