{{- /* A key's count ends here, because a higher one would not change the advice. */ -}}
{{- $maxPerKey := 1000 -}}
-- Reports the three resource keys that block the most tasks. A key qualifies only if one of its blocked tasks has been due for five
-- minutes. The function reads at most 10,000 keys, 1,000 tasks per key and 50,000 tasks in total.
--
-- A key that has free capacity is reported only if that is no passing state: wake_step has not run for a minute, or for five minutes claims
-- have stayed below the limit, or have left a woken task in a queue that is not paused.
create or replace function pgqueue._diagnose_scopes(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language plpgsql
stable
as $$
declare
	v_keys text[] := array(select k from pgqueue._waiting_keys(p_namespace, null, {{ template "max scanned" }}) k);
	v_long_ago constant timestamptz := p_now - interval '5 minutes';
	v_capacities pgqueue._key_capacity[];
	v_unclaimed pgqueue._candidate[];
	v_queues text[];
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
				limit {{ $maxPerKey }}
			) t
			limit 50000
		) w
		group by w.key
		having min(w.run_after) <= v_long_ago
		order by count(*) desc, w.key
		limit {{ template "reported keys" }}
	) b;
	v_capacities := pgqueue._read_capacities(p_namespace, pgqueue._no_slot_requests(v_keys), p_now, false);
	v_unclaimed := array(
		select h from unnest(pgqueue._wait_list_heads(p_namespace, v_capacities, 1, p_now)) h
		where h.claimable and h.requeued_at <= v_long_ago);
	v_queues := pgqueue._unpaused_queues(p_namespace, array(select h.queue from unnest(v_unclaimed) h));
	return query
	select 'resource_keys', 'WARNING'::pgqueue.severity, p_namespace,
		format('Resource key %s blocks %s, due for %s: ', b.key,
			case b.tasks when 1 then '1 task' when {{ $maxPerKey }} then b.tasks || ' tasks or more' else b.tasks || ' tasks' end,
			pgqueue._format_duration(p_now - b.since))
		|| case c.kind
			when 'closed' then format('it is closed for another %s.', pgqueue._format_duration(l.closed_until - p_now))
			when 'full' then format('its capacity is %s%s.', l.capacity, h.detail)
			when 'rate' then case when l.first_cost > 1
				then format('%s of its rate of %s in %s is used, and the next task costs %s.', l.rate - l.budget, l.rate,
					pgqueue._format_duration(l.per), l.first_cost)
				else format('only %s may start within %s.', l.rate, pgqueue._format_duration(l.per)) end
			when 'unclaimed' then format('it has free capacity, but no worker has claimed task %s, which is ahead of them, for %s.',
				u.id, pgqueue._format_duration(p_now - u.requeued_at))
			when 'unused' then 'it has free capacity, but workers do not take its tasks fast enough to use that.'
			else 'it has free capacity, but its tasks have not been woken.'
		end,
		case c.kind
			when 'closed' then o.statements || ' opens it' || case when o.by_class then ', and the other keys of its class.' else '.' end
			when 'unclaimed' then format('Start or add workers that run that task, in queue %s.', u.queue)
			when 'unused' then 'Add workers for these tasks. Raising the limit would not help.'
			when 'unswept' then format('`select pgqueue.wake_step(%L)`. Workers call it automatically. Without them, call it every second.',
				p_namespace)
			else format('To raise the limit: `%s`. Otherwise shorten the tasks or enqueue fewer.', a.limits ->> 'statement')
		end,
		case when c.kind = 'closed' then o.actions when c.kind in ('full', 'rate') then jsonb_build_array(a.limits) end
	from unnest(v_keys, v_tasks, v_since) b (key, tasks, since)
	join unnest(v_capacities) l on l.key = b.key
	left join lateral (
		select h.* from unnest(v_unclaimed) h where h.wait_key = b.key and h.queue = any (v_queues) order by h.requeued_at, h.id limit 1
	) u on true
	cross join lateral (
		select case
			when l.closed_until > p_now then 'closed'
			when cardinality(l.holders) >= l.capacity then 'full'
			when l.free <= 0 or l.opens_at is not null then 'rate'
			when not v_wake_step_running then 'unswept'
			when u.id is not null then 'unclaimed'
			when l.below_limit_since <= v_long_ago then 'unused'
		end as kind
	) c
	left join lateral (
		select format(', and task %s has run for %s on worker %s',
			t ->> 'id', pgqueue._format_duration(p_now - (t ->> 'started_at')::timestamptz), t ->> 'worker') as detail
		from jsonb_array_elements(pgqueue._running_json(p_namespace, l.holders)) t
		limit 1
	) h on true
	cross join lateral (
		select jsonb_agg(n.opening order by s.key) as actions, bool_or(s.key <> b.key) as by_class,
			string_agg(format('`%s`', n.opening ->> 'statement'), ' and ' order by s.key) as statements
		from unnest(v_closed) s (key)
		cross join lateral pgqueue._action(p_namespace, 'open_key', jsonb_build_object('resource_key', s.key)) n (opening)
		where s.key in (b.key, pgqueue._key_class(b.key))
	) o
	cross join lateral pgqueue._action(p_namespace, 'set_limits', jsonb_build_object('resource_key', b.key,
		'capacity', case c.kind when 'full' then least(greatest(2 * l.capacity, 1), {{ template "max capacity" }}) else l.capacity end,
		'rate', case c.kind when 'rate' then least(2 * l.rate, {{ template "max rate" }}) else l.rate end, 'per', l.per)) a (limits)
	where c.kind is not null
	order by b.tasks desc, b.key;
end
$$;
