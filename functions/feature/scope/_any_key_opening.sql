-- Returns whether any task waits for a resource key that has free capacity now or may have some within a second. A key may have capacity
-- within a second if it was closed by close_scope or has reached its rate limit, and that restriction ends within a second.
-- Only tasks in the queues p_queues and of the types p_task_names count (null means all). Tasks in the paused queues p_paused do not count.
create or replace function pgqueue._any_key_opening(
	p_namespace text, p_queues text[], p_paused text[], p_task_names text[], p_now timestamptz)
returns boolean
language plpgsql
stable
as $$
declare
	v_keys text[];
	v_opening text[];
begin
	loop
		v_keys := array(select k from pgqueue._waiting_keys(p_namespace, v_keys[cardinality(v_keys)], {{ template "keys per step" }}) k);
		exit when v_keys = '{}';
		select array_agg(r.key) into v_opening
		from pgqueue._resource_capacity(p_namespace, pgqueue._no_slot_requests(v_keys), p_now) r
		where coalesce(r.opens_at - p_now < interval '1 second', r.free > 0);
		perform from unnest(v_opening) k (key)
		cross join lateral (
			select t.id
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.waits_for = pgqueue._key_wait(k.key) and t.status = 'READY'
				and (t.queue = any (p_queues)) is not false and t.queue <> all (p_paused) and (t.name = any (p_task_names)) is not false
				and pgqueue._is_capable(p_task_names, t.policy)
			order by t.queue, t.priority desc, t.run_after, t.id -- this order makes the planner use task_wait_idx
			limit 1
		) w
		limit 1;
		if found then
			return true;
		end if;
		exit when cardinality(v_keys) < {{ template "keys per step" }};
	end loop;
	return false;
end
$$;
