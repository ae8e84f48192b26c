{{- define "fairness weight" -}}
coalesce(
				(select f.weight from pgqueue.fairness_weight f where f.namespace = p_namespace and f.key = {{ . }} limit 1),
				(select f.weight from pgqueue.fairness_weight f
					where f.namespace = p_namespace and f.key = pgqueue._key_class({{ . }}) limit 1),
				1)
{{- end -}}
{{- $lockable := `t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority
					and (t.name = any (p_task_names) and t.crash_limit > p_suspect_floor) is not false
					and pgqueue._is_capable(p_task_names, t.policy) and nullif(t.ctid = any (p_deferred) is true, true) is not null
					and not pgqueue._past_expiry(t.expires_at, p_now) and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)` -}}
-- Locks up to p_limit due tasks of one queue and priority, in one round of weighted round robin over the lanes (see _lane). The round
-- starts with the lane after p_lane. In one turn, a lane contributes as many tasks as its weight, so in this round it contributes up to
-- (p_turns * weight - p_served) tasks. The query is evaluated lazily, so it visits and locks no more rows than it needs.
--
-- p_heads: the lanes to visit and where to start in each, or null to find them by a loose index scan.
-- p_turns: how many turns each lane gets in this round.
-- p_served: when resuming a lane's unfinished turn, the number of tasks already claimed in that turn. Otherwise 0. It is subtracted from
-- every visited lane's share, so when resuming, p_heads must contain only that lane.
-- p_weighted: look up weights in fairness_weight. If false, every weight is 1.
-- p_task_names, p_suspect_floor: restrict which tasks may be claimed (see _claim_queue).
-- p_deferred: rows to skip, which earlier rounds have locked but not written (see _start_tasks).
--
-- The results are:
-- ctids: the locked rows, in the order in which their tasks should start, or null if there are none.
-- lanes: the lane of each task in ctids.
-- served: for each task, how many its lane has contributed in the current turn up to that task, or null if that completes the turn.
-- heads: where to continue in the lanes that contributed as many tasks as they were allowed, and so may have more tasks.
-- total_weight: the sum of the weights of the lanes in heads.
create or replace function pgqueue._lock_round(
	p_namespace text, p_queue text, p_task_names text[], p_suspect_floor integer, p_limit integer, p_now timestamptz, p_priority integer,
	p_heads pgqueue._lane_start[], p_lane text, p_turns integer, p_served integer, p_weighted boolean, p_deferred tid[],
	out ctids tid[], out lanes text[], out served integer[], out heads pgqueue._lane_start[], out total_weight integer)
returns record
language plpgsql
volatile
as $$
declare
	v_nil constant uuid := uuid '00000000-0000-0000-0000-000000000000';
	v_start constant text := case when p_lane = {{ template "unkeyed lane" }} then '' else p_lane end;
begin
	-- Each fairness key has its own lane (see _lane). The scan first visits the keys' lanes that sort after p_lane, then the lane of tasks
	-- without a fairness key, and then wraps around to the keys' lanes up to p_lane. The index lookup that finds a key's lane also locks
	-- the lane's first task.
	with recursive scanned (step, lane, run_after, id, row_id, last_lane) as (
		select 0, v_start collate "C", null::timestamptz, v_nil, null::tid, text {{ template "end of key lanes" }} collate "C"
		where p_heads is null
		union all
		select s.step + 1, coalesce(n.lane, {{ template "unkeyed lane" }}), coalesce(n.run_after, '-infinity'),
			coalesce(n.id, v_nil), n.ctid,
			case when n.lane is null then v_start else s.last_lane end
		from scanned s
		left join lateral (
			-- "is true" makes the test of run_after a filter instead of an index condition. PostgreSQL tests an index condition on all
			-- remaining entries of an index page before it returns a row, but evaluates a filter only until the first match.
			select t.lane, t.run_after, t.id, t.ctid
			from pgqueue.task_live t
			where t.lane > case when s.lane = {{ template "unkeyed lane" }} then '' else s.lane end and t.lane <= s.last_lane
				and (t.run_after <= p_now) is true
				and {{ $lockable }}
			order by t.lane, t.run_after, t.id
			limit 1
			for no key update skip locked
		) n on true
		where n.lane is not null or s.last_lane = {{ template "end of key lanes" }}
	), visit as (
		select s.step, s.row_id, s.lane, s.run_after, s.id, null::uuid[] as singles from scanned s where s.step > 0
		union all
		select (row_number() over (order by h.lane <= p_lane, h.lane))::integer, null, h.* from unnest(p_heads) h
	), locked as materialized (
		select v.step, v.lane, w.weight, c.*
		from visit v
		cross join lateral (
			select case when p_weighted then {{ template "fairness weight" "substr(v.lane, 2)" }} else 1 end as weight
			offset 0 -- prevents inlining, which would evaluate this subquery for each reference
		) w
		cross join lateral (
			select v.row_id, 0::bigint as single, v.run_after, v.id, v.singles where v.row_id is not null
			union all
			select o.ctid, s.ordinal, v.run_after, v.id, v.singles
			from unnest(v.singles) with ordinality s (id, ordinal)
			cross join lateral (
				select t.ctid
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.id = s.id and (t.lane = v.lane and t.run_after <= p_now and {{ $lockable }}) is true
				limit 1
				for no key update skip locked
			) o
			union all
			select o.ctid, null, o.run_after, o.id, null
			from (
				select t.ctid, t.run_after, t.id
				from pgqueue.task_live t
				where t.lane = v.lane and (t.run_after, t.id) >= (v.run_after, v.id) and t.run_after <= p_now
					and t.ctid is distinct from v.row_id
					and {{ $lockable }}
				order by t.run_after, t.id
				limit p_limit
				for no key update skip locked
			) o
			limit greatest(w.weight * p_turns - p_served, 0)
		) c
		limit p_limit
	)
	select array_agg(c.row_id), array_agg(c.lane), array_agg(nullif(c.served % c.weight, 0)),
		array_agg(row(c.lane, c.run_after, c.id, c.singles)::pgqueue._lane_start) filter (where c.served = c.weight * p_turns),
		(sum(c.weight) filter (where c.served = c.weight * p_turns))::integer
	into ctids, lanes, served, heads, total_weight
	from (
		select *
		from (
			select l.*, p_served + (row_number() over (partition by l.step order by l.single, l.run_after, l.id))::integer as served
			from locked l
		) n
		order by (n.served - 1) / n.weight, n.step, n.served
	) c;
end
$$;
