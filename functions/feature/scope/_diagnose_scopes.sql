-- Reports the three resource keys that block the most tasks. A key qualifies only if one of its blocked tasks has been due for five
-- minutes. The function reads at most 10,000 keys, 1,000 tasks per key and 50,000 tasks in total.
--
-- If a key has free capacity, wake_step will wake its tasks. Such a key is therefore reported only if wake_step has not run for about a
-- minute.
create or replace function pgqueue._diagnose_scopes(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language plpgsql
stable
as $$
declare
	v_keys text[] := array(select k from pgqueue._waiting_keys(p_namespace, null, 10000) k);
	v_tasks bigint[];
	v_since timestamptz[];
	v_closed text[] := array(select s.key from pgqueue.scope s where s.namespace = p_namespace and s.closed_until > p_now order by s.key);
	v_wake_step_running boolean := exists (
		select from pgqueue.chore o where o.namespace = p_namespace and o.name like 'wake%' and o.due_at > p_now - interval '1 minute');
begin
	select array_agg(b.key), array_agg(b.tasks), array_agg(b.since) into v_keys, v_tasks, v_since
	from (
		select w.key, count(*) as tasks, min(w.run_after) as since
		from (
			select k.key, t.run_after
			from unnest(v_keys) k (key)
			cross join lateral (
				select o.run_after
				from pgqueue.task_live o
				where o.namespace = p_namespace and o.waits_for = pgqueue._key_wait(k.key) and not o.claimable
				order by o.queue, o.priority desc, o.run_after, o.id
				limit 1000
			) t
			limit 50000
		) w
		group by w.key
		having min(w.run_after) <= p_now - interval '5 minutes'
		order by count(*) desc, w.key
		limit 3
	) b;
	return query
	select 'resource_keys', 'WARNING'::pgqueue.severity, p_namespace,
		format('Resource key %s blocks %s, due for %s: ', b.key,
			case b.tasks when 1 then '1 task' when 1000 then '1000 tasks or more' else b.tasks || ' tasks' end,
			pgqueue._format_duration(p_now - b.since))
		|| case c.kind
			when 'closed' then format('it is closed for another %s.', pgqueue._format_duration(l.closed_until - p_now))
			when 'full' then format('its capacity is %s%s.', l.capacity, h.detail)
			when 'rate' then case when l.first_cost > 1
				then format('%s of its rate of %s in %s is used, and the next task costs %s.', l.rate - l.budget, l.rate,
					pgqueue._format_duration(l.per), l.first_cost)
				else format('only %s may start within %s.', l.rate, pgqueue._format_duration(l.per)) end
			else 'it has free capacity, but its tasks have not been woken.'
		end,
		case c.kind
			when 'closed' then (
				select string_agg(format('`select pgqueue.close_scope(%L, delay => ''0'', namespace => %L)`', s.key, p_namespace),
					' and ' order by s.key)
				from unnest(v_closed) s (key)
				where s.key in (b.key, pgqueue._key_class(b.key))
			) || ' opens it.'
			when 'room' then format('`select pgqueue.wake_step(%L)`. Workers call it automatically. Without them, call it every second.',
				p_namespace)
			else format('To raise the limit: `select pgqueue.declare_scope(%s)`. Otherwise shorten the tasks or enqueue fewer.',
				concat_ws(', ', quote_literal(b.key),
				'capacity => ' || case c.kind when 'full' then least(greatest(2 * l.capacity, 1), 1000) else l.capacity end,
				'rate => ' || case c.kind when 'rate' then least(2 * l.rate, {{ template "max rate" }}) else l.rate end,
				'per => ' || quote_literal(l.per),
				'namespace => ' || quote_literal(p_namespace)))
		end
	from unnest(v_keys, v_tasks, v_since) b (key, tasks, since)
	cross join lateral pgqueue._resource_capacity(p_namespace, array[row(b.key, '{}')::pgqueue._slot_request], p_now) l
	cross join lateral (
		select case
			when l.closed_until > p_now then 'closed'
			when cardinality(l.holders) >= l.capacity then 'full'
			when l.free <= 0 or l.opens_at is not null then 'rate'
			else 'room'
		end as kind
	) c
	left join lateral (
		select format(', and task %s has run for %s on worker %s',
			t ->> 'id', pgqueue._format_duration(p_now - (t ->> 'started_at')::timestamptz), t ->> 'worker') as detail
		from jsonb_array_elements(pgqueue._running_json(p_namespace, l.holders)) t
		limit 1
	) h on true
	where c.kind <> 'room' or not v_wake_step_running;
end
$$;
