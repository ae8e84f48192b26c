{{- $maxPerType := 1000 -}}
-- Reports the three dead workers that have left the most LOST tasks in the last hour. The error of a lost attempt names the worker and the
-- time of its death, so it selects exactly that worker's tasks. The function reads no task unless one of the newest 1,000 leases has
-- expired.
create or replace function pgqueue._diagnose_lost(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language plpgsql
stable
{{ template "indexed profile" }}
as $$
declare
	v_since constant timestamptz := p_now - interval '1 hour';
begin
	perform
	from (select o.expires_at, o.lost_at from pgqueue.lease o where o.namespace = p_namespace order by o.id desc limit 1000) l
	where coalesce(l.lost_at, l.expires_at) between p_now - interval '1 day' and p_now
	limit 1;
	if not found then
		return;
	end if;
	return query
	with lost as materialized (
		select t.id, t.name
		from (
			(select o.id, o.name, o.status, o.finished_at from pgqueue.task_live o
			where o.namespace = p_namespace and o.lease_id is not null order by o.lease_id desc limit {{ template "max scanned" }})
			union all
			(select o.id, o.name, o.status, o.finished_at from pgqueue.task_history o
			where o.namespace = p_namespace and o.kept_for is not null order by o.kept_for desc limit {{ $maxPerType }})
			union all
			select h.*
			from pgqueue._archived c
			cross join lateral (
				select o.id, o.name, o.status, o.finished_at from pgqueue.task_history o
				where o.namespace = p_namespace and o.queue = c.queue and o.name = c.name and o.status = c.status and o.kept_for is null
					and o.finished_at >= v_since
				order by o.finished_at desc limit {{ $maxPerType }}
			) h
			where c.namespace = p_namespace and c.status = 'LOST'
		) t
		where t.status = 'LOST' and t.finished_at >= v_since
		limit {{ template "max scanned" }}
	)
	select text 'lost_tasks', 'WARNING'::pgqueue.severity, p_namespace,
		format('Worker %s died or lost its connection, and %s LOST, of type %s.', coalesce(w.worker, '(unknown)'),
			case w.tasks when 1 then format('its task %s is', w.task_id) else format('%s of its tasks are', w.tasks) end,
			w.types) collate "default",
		format('Check its log, then run the tasks again: `%s`.', r.retry ->> 'statement') collate "default",
		jsonb_build_array(r.retry)
	from (
		select a.worker, a.error, count(*) as tasks, min(l.id::text) as task_id, string_agg(distinct l.name, ', ' order by l.name) as types
		from lost l
		cross join lateral (
			select o.worker, o.error from pgqueue.attempt o where o.namespace = p_namespace and o.task_id = l.id
			order by o.lease_number desc limit 1
		) a
		group by a.worker, a.error
		order by count(*) desc, a.error
		limit 3
	) w
	cross join lateral pgqueue._action(p_namespace, 'retry',
		jsonb_build_object('statuses', array['LOST'], 'error_contains', w.error)) r (retry)
	order by w.tasks desc, w.error;
end
$$;
