-- Returns task counts for queue_activity, by queue, type and time interval of width p_step. Most counts come from the table "statistic".
-- Events that it does not cover are counted from count_log and from the tasks themselves. The result can therefore have several rows for
-- the same queue, name, at, measure and bucket, and the caller must sum their column "tasks".
--
-- If measure is 'created', 'successful' or 'unsuccessful', the row is a plain count and bucket is 0. If measure is 'waited' or 'ran', the
-- row counts the tasks whose wait or run time falls into the histogram bucket given by the column "bucket" (see _bucket).
create or replace function pgqueue._activity(
	p_namespace text, p_now timestamptz, p_since timestamptz, p_step interval, p_queue text, p_name text)
returns table (queue text, name text, at timestamptz, measure text, bucket integer, tasks bigint)
language plpgsql
stable
as $$
declare
	v_period record;
	v_covered timestamptz := timestamptz 'infinity'; -- rows already read from the table "statistic" cover the period from this time on
	v_first_id uuid := pgqueue._min_id_at(p_since);
	v_covered_id uuid;
begin
	-- The table statistic has rows per minute, hour and day. Use the longest of these periods that divides p_step, starting at its first
	-- boundary at or after p_since. Then fill the gap between p_since and that boundary with the shorter periods.
	for v_period in
		select p.seconds, pgqueue._round_up(greatest(p_since, p.kept_from), p.seconds) as first_at
		from pgqueue._periods(p_now) p
		where p.seconds > 1 and pgqueue._milliseconds(p_step) % (p.seconds * 1000) = 0
		order by p.seconds desc
	loop
		return query
		-- A histogram element is 1000 * count + bucket (see _bucket). The three plain counts are multiplied by 1000 below, so that they can
		-- be decoded in the same way, with bucket 0.
		select s.queue::text, s.name::text, date_bin(p_step, s.at, 'epoch'), m.measure, (m.element % 1000)::integer,
			sum(m.element / 1000)::bigint
		from pgqueue.statistic s
		cross join lateral unnest(
			'{created,successful,unsuccessful}' || array_fill('waited'::text, array[coalesce(cardinality(s.waited), 0)])
				|| array_fill('ran'::text, array[coalesce(cardinality(s.ran), 0)]),
			array[s.created * 1000, s.successful * 1000, (s.failed + s.discarded) * 1000] || s.waited || s.ran) m (measure, element)
		where s.namespace = p_namespace and s.seconds = v_period.seconds and s.at >= v_period.first_at and s.at < v_covered
			and (p_queue is null or s.queue = p_queue) and (p_name is null or s.name = p_name)
		group by 1, 2, 3, 4, 5;
		v_covered := v_period.first_at;
	end loop;
	v_covered_id := pgqueue._min_id_at(v_covered + interval '1 millisecond');
	return query
	with entry as (
		select t.queue, t.name, t.status, case when t.counted is null or t.created_at < v_covered then t.created_at end as created_at,
			case when t.counted is not true or t.finished_at < v_covered then t.finished_at end as finished_at, t.run_after,
			pgqueue._timed_start(t.status, t.lease_id, t.started_at) as started_at
		from pgqueue.task_live t
		where t.namespace = p_namespace
		union all
		select l.queue, l.name, l.status, case when l.created_at >= v_covered then l.created_at end,
			case when l.finished_at >= v_covered then l.finished_at end,
			l.run_after, l.started_at
		from pgqueue._logged l
		where l.namespace = p_namespace
		union all
		select t.queue, t.name, t.status, t.created_at, null, null, null
		from pgqueue.task_history t
		where t.namespace = p_namespace and t.id >= v_first_id and t.id < v_covered_id and t.created_at < v_covered and p_since < v_covered
		union all
		select a.queue, a.name, a.status, null, t.finished_at, t.run_after, t.started_at
		from pgqueue._archived a
		cross join lateral (
			select o.finished_at, o.run_after, pgqueue._timed_start(o.status, o.lease_id, o.started_at) as started_at
			from pgqueue.task_history o
			where o.namespace = p_namespace and o.kept_for is null and o.queue = a.queue and o.name = a.name and o.status = a.status
				and o.finished_at >= p_since and o.finished_at < v_covered
			order by o.finished_at
		) t
		-- The comparison is in a subquery so that the planner cannot evaluate it in advance. If it were false, the planner would reduce the
		-- whole WHERE clause to "false". That drops the namespace condition, without which Citus reads all shards.
		where a.namespace = p_namespace and (select p_since < v_covered)
		union all
		select t.queue, t.name, t.status, null, t.finished_at, t.run_after, pgqueue._timed_start(t.status, t.lease_id, t.started_at)
		from pgqueue.task_history t
		where t.namespace = p_namespace and t.kept_for is not null and t.finished_at < v_covered and p_since < v_covered
	), grouped as (
		select e.queue, e.name, case when e.status = 'SUCCESSFUL' then 'successful' else 'unsuccessful' end as outcome,
			case when e.created_at >= p_since then date_bin(p_step, e.created_at, 'epoch') end as created_at,
			case when e.finished_at >= p_since then date_bin(p_step, e.finished_at, 'epoch') end as finished_at,
			pgqueue._bucket(e.started_at - e.run_after) as waited, pgqueue._bucket(e.finished_at - e.started_at) as ran, count(*) as tasks
		from entry e
		where greatest(e.created_at, e.finished_at) >= p_since and (p_queue is null or e.queue = p_queue)
			and (p_name is null or e.name = p_name)
		group by 1, 2, 3, 4, 5, 6, 7
	)
	select g.queue::text, g.name::text, m.at, m.measure, m.bucket, g.tasks
	from grouped g
	cross join lateral unnest(array['created', g.outcome, 'waited', 'ran'],
		array[g.created_at, g.finished_at, g.finished_at, g.finished_at], array[0, 0, g.waited, g.ran]) m (measure, at, bucket)
	where m.at is not null and m.bucket is not null;
end
$$;
