{{- /* Whether the lease with the filter f.names has a handler for the task whose alias is the argument. */ -}}
{{- define "handles" }}({{ . }}.name = any (f.names)) is not false and pgqueue._is_capable(f.names, {{ . }}.policy){{ end -}}
-- Returns the rows of awake tasks that hold up the lines of p_rooms, or null. The sweep takes them out of their lines, so that the tasks
-- behind them get the room. They stay claimable.
--
-- A task holds up its line if a worker of its queue has free slots but passes over it, because of its type, its batch or a crash. In
-- addition, no worker takes such tasks, or it has been awake for 10 seconds while one of its workers is idle, or that worker could run
-- one of the next 100 tasks. So nothing leaves a line merely because all workers are busy.
-- If the task's workers seem to be gone, up to 1000 of its type leave with it.
create or replace function pgqueue._neglected_heads(p_namespace text, p_rooms pgqueue._room[], p_now timestamptz)
returns tid[]
language plpgsql
stable
as $$
declare
	v_heads constant pgqueue._contender[] := pgqueue._line_heads(p_namespace, p_rooms, 32, p_now, null, null, null);
	v_long_ago constant timestamptz := p_now - interval '10 seconds';
	v_several_lines constant text[] := array(select r.key from unnest(p_rooms) r where cardinality(r.lines) > 1);
	v_rows tid[];
	v_abandoned tid[];
begin
	if v_heads is null then
		return null;
	end if;
	with fleet as materialized (
		select distinct l.queues, coalesce(l.claim_filter, l.task_names) as names, l.batch_names, l.suspects is not null as suspects,
			l.poll_state is distinct from 'busy' as idle
		from pgqueue.lease l
		where l.namespace = p_namespace and l.closed_at is null and l.expires_at > p_now
	)
	select array_agg(h.row_id), array_agg(h.row_id) filter (where not v.taken and v.batched is not true) into v_rows, v_abandoned
	from unnest(v_heads) h
	cross join lateral (
		select o.name, o.policy, o.crash_limit, o.waits_for from pgqueue.task_live o
		where o.namespace = p_namespace and o.ctid = h.row_id offset 0
	) t
	cross join lateral (
		select bool_or(w.takes) and (h.requeued_at >= v_long_ago or not bool_or(w.takes and f.idle)) as taken,
			bool_or(f.idle and not w.takes) as passed, bool_or(t.name = any (f.batch_names)) as batched,
			bool_or(case when f.idle and not w.takes then exists (
				select from (
					select o.name, o.policy from pgqueue.task_live o
					where o.namespace = p_namespace and o.waits_for = t.waits_for and o.queue = h.queue and o.priority = h.priority
						and (o.run_after, o.id) > (h.run_after, h.id)
					order by o.run_after, o.id limit 100
				) n
				having count(*) < 100 and h.line_key = any (v_several_lines)
					or bool_or({{ template "handles" "n" }})) end) as in_the_way
		from fleet f
		cross join lateral (
			select {{ template "handles" "t" }} and (t.name = any (f.batch_names)) is not true
				and not (f.suspects and t.crash_limit is not null)
		) w (takes)
		where (f.queues && array[h.queue::text, '*']) is not false
	) v
	where h.awake and v.passed and (not v.taken or v.in_the_way);
	if v_abandoned is not null then
		select v_rows || array_agg(n.row_id) filter (where n.alike) into v_rows
		from (
			select t.row_id, (t.name, t.policy -> 'requires') is not distinct from (a.name, a.policy -> 'requires') as alike
			from pgqueue.task_live a
			cross join lateral (
				select o.ctid as row_id, o.name, o.policy from pgqueue.task_live o
				where o.namespace = p_namespace and o.waits_for = a.waits_for and o.queue = a.queue and o.priority = a.priority
					and (o.run_after, o.id) > (a.run_after, a.id)
				order by o.run_after, o.id limit 1000
			) t
			where a.namespace = p_namespace and a.ctid = any (v_abandoned) and a.crash_limit is null
			limit 1000
		) n;
	end if;
	return v_rows;
end
$$;
