create or replace function pgqueue.hand_back(
	task_ids uuid[],
	lease_numbers integer[],
	namespace text default null,
	wait boolean default null)
returns setof uuid
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('hand_back', hand_back.namespace);
	v_now timestamptz := pgqueue._now();
	v_lock_timeout text;
	v_ids uuid[];
	v_queues text[];
begin
	perform pgqueue._check_held_tasks(hand_back.task_ids, hand_back.lease_numbers);
	if not hand_back.wait then
		v_lock_timeout := pgqueue._swap_lock_timeout('100ms');
	end if;
	perform pgqueue._lock_tasks(v_namespace, hand_back.task_ids, hand_back.lease_numbers);
	select array_agg(distinct i.id), array_agg(distinct t.queue) into v_ids, v_queues
	from unnest(hand_back.task_ids, hand_back.lease_numbers) i (id, number)
	cross join lateral (
		select o.queue::text
		from pgqueue.task_live o
		where o.namespace = v_namespace and o.id = i.id and o.lease_number = i.number and o.status = 'RUNNING'
		limit 1
	) t;
	if v_ids is not null then
		perform pgqueue._hand_back(v_namespace, v_ids, v_now, p_unstarted => true);
		-- Notify the tasks' queues unconditionally, because the calling worker may have turned their notifications off (see _set_polling).
		-- The payload '*' wakes the workers that serve all queues.
		perform pgqueue._notify(v_namespace, q) from unnest(v_queues || array['*']) q;
	end if;
	if v_lock_timeout is not null then
		v_lock_timeout := pgqueue._swap_lock_timeout(v_lock_timeout);
	end if;
	return query select unnest(hand_back.task_ids) except select unnest(v_ids) order by 1;
end
$$;
comment on function pgqueue.hand_back is
'Returns running tasks to their old positions in the queue, without using up an attempt. A worker uses it for prefetched tasks that it cannot start soon. The run does not count as a start for on_failure, so use snooze for a task whose handler has had an effect. A task becomes DISCARDED instead if it was cancelled, has expired or has a LATEST follower. Returns the IDs of tasks left unchanged because their lease was lost.
task_ids, lease_numbers: from claim. namespace: default ''default''. wait: as in complete_many.
Errors: 22023 the arrays differ in length, 55P03 a task is locked and wait is false.';
