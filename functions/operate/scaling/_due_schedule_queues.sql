-- Returns the queue that each due schedule will enqueue its task to, with one element per schedule and at most 10,000. It skips schedules
-- whose task type or fairness key is paused.
create or replace function pgqueue._due_schedule_queues(p_namespace text, p_now timestamptz)
returns text[]
language plpgsql
stable
as $$
begin
	return array(
		select coalesce(s.task ->> 'queue',
			(select y.queue from pgqueue.task_type y where y.namespace = p_namespace and y.name = s.task ->> 'task_name' limit 1),
			'default')
		from pgqueue.schedule s
		cross join lateral (select s.task ->> 'task_name' as name, s.task ->> 'fairness_key' as fairness_key) t
		where s.namespace = p_namespace and s.due_at <= p_now and (s.error is null or s.next_at <= p_now)
			and not {{ template "is paused" "t" }}
		order by s.due_at
		limit 10000);
end
$$;
