{{- $around := `
				(select * from tasks r where r.id <= f.id order by r.id desc limit f.each_side)
				union all
				(select * from tasks r where r.id > f.id order by r.id limit f.each_side)` -}}
{{- $attempted := "l.at >= p_now - interval '1 hour' and (l.failed or l.status = 'SUCCESSFUL')" -}}
-- Reports task types with at least five failures and a failure rate of at least 10% in the last hour. No index orders attempts by time, so
-- the figures come from a sample, which has the 2,000 newest tasks of the last day. In a backlog, those may all still be waiting to run, so
-- it also has the tasks that were created just before and after these failures:
-- - The newest task of the last day that has a failed attempt.
-- - One of each type in _failing_types that has not reached the rate so far. Only tasks of that type count. This part is chosen for its
--   failures, so they must fill half of it, or the hour's failures must reach the rate among its successes too.
--
-- The failing types share that part, so it can be too small to decide. Unless it contradicts them, the counts of the whole hour then do,
-- if all of its successes are known.
create or replace function pgqueue._diagnose_failures(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language plpgsql
stable
{{ template "indexed profile" }}
as $$
declare
	v_day_ago constant uuid := pgqueue._min_id_at(p_now - interval '1 day');
	v_names text[];
	v_ids uuid[];
	v_failures bigint[];
	v_permanent bigint[];
	v_successes bigint[];
	v_each_side bigint;
	v_types pgqueue._failing_type[];
begin
	select array_agg(f.task_name), array_agg(f.task_id), array_agg(f.failures), array_agg(f.permanent), array_agg(f.successes),
		greatest(least(1000, 2000 / nullif(count(*), 0)), 25)
	into v_names, v_ids, v_failures, v_permanent, v_successes, v_each_side
	from pgqueue._failing_types(p_namespace, p_now) f;
	with tasks as not materialized (
		select t.id, t.name, t.status, greatest(t.started_at, t.finished_at) as at, {{ template "has failed" }} as failed,
			pgqueue._unretried_failure(t.superseded_by, t.expired, t.backoff_until, t.attempt) as unretried
		from pgqueue.task t
		where t.namespace = p_namespace
	), newest_failure as (
		select a.task_id as id from pgqueue.attempt a where a.namespace = p_namespace and a.task_id >= v_day_ago
		order by a.task_id desc limit 1
	), common as materialized (
		select l.*
		from (
			(select * from tasks r where r.id >= v_day_ago order by r.id desc limit 2000)
			union
			select near.* from (select o.id, 1000 as each_side from newest_failure o) f cross join lateral ({{ $around }}) near
		) l
		where {{ $attempted }}
	), evident as materialized (
		select t.name from common t group by t.name having count(*) filter (where t.failed) >= greatest(5, count(*) / 10.0)
	), attempted as materialized (
		select l.*, l.status in ('FAILED', 'LOST') as permanent
		from (
			select * from common
			union
			select l.*
			from (
				select o.*, v_each_side as each_side from unnest(v_names, v_ids) o (name, id) where o.name not in (select name from evident)
			) f
			cross join lateral ({{ $around }}) l
			where l.name = f.name and {{ $attempted }}
		) l
	)
	select array_agg(row(n.name, r.failed, r.attempted, r.permanent, n.unretried, e.error, null)::pgqueue._failing_type
		order by r.failed desc, n.name)
	into v_types
	from (
		select t.name, count(*) as attempted, count(*) filter (where t.failed) as failed, count(*) filter (where t.permanent) as permanent,
			bool_or(t.unretried) as unretried, date_bin('1 minute', min(t.at), 'epoch') as since, count(*) over () as failing_types,
			array_position(v_names, t.name) as ordinal
		from attempted t
		group by t.name
		having count(*) filter (where t.failed) >= count(*) / 10.0 and (count(*) filter (where t.failed) >= 5
			or 9 * v_failures[array_position(v_names, t.name)] >= v_successes[array_position(v_names, t.name)])
	) n
	cross join lateral (
		-- Successful tasks with a short retention may already be deleted. They are then missing from the sample, and the failure rate looks
		-- too high. So estimate their number: take the successes recorded in the tables statistic and count_log (read through the view
		-- _logged), and subtract those that still exist in task_history (the view _archived).
		--
		-- The estimate includes all deleted successes since the earliest sampled attempt (n.since). If these and n.attempted total less
		-- than the sample size of 2,000, it also includes deleted successes from earlier in the last hour, up to that total.
		select greatest(sum(c.tasks) filter (where c.at >= n.since), least(coalesce(sum(c.tasks), 0), 2000 - n.attempted), 0)::bigint
			as deleted, coalesce(sum(c.tasks) filter (where c.tasks > 0), 0) as successes,
			least(coalesce(sum(c.failed), 0), coalesce(sum(c.failed_and_kept), 0)) as archived_failures
		from (
			select s.at, s.successful as tasks, s.failed, 0 as failed_and_kept
			from pgqueue.statistic s
			where s.namespace = p_namespace and s.seconds = 60 and s.at >= p_now - interval '1 hour' and s.name = n.name
			union all
			select l.finished_at, 1, 0, 0
			from pgqueue._logged l
			where l.namespace = p_namespace and l.name = n.name and l.status = 'SUCCESSFUL' and l.finished_at >= p_now - interval '1 hour'
			union all
			select p_now, case when a.status = 'SUCCESSFUL' then -a.tasks else 0 end, 0, case when a.status <> 'SUCCESSFUL' then a.tasks end
			from pgqueue._archived a
			where a.namespace = p_namespace and a.name = n.name and a.status in ('SUCCESSFUL', 'FAILED', 'LOST')
		) c
	) d
	left join lateral (
		-- The whole hour. The statistics keep a failure after a retry, so they count only as many as are still archived.
		select greatest(v_failures[n.ordinal], d.archived_failures) as failed, d.successes + v_successes[n.ordinal] as successes,
			greatest(v_permanent[n.ordinal], d.archived_failures) as permanent
		where v_successes[n.ordinal] is not null
	) w on true
	cross join lateral (
		select o.*
		from (
			select n.failed, n.attempted + d.deleted as attempted, n.permanent, 1 as preference
			where n.failed >= 5 and (n.name in (select name from evident) or n.failed >= v_each_side
				or 9 * greatest(n.failed, w.failed) >= least(1800, d.successes))
			union all
			select w.failed, w.failed + w.successes, w.permanent, 2
		) o
		where 10 * o.failed >= o.attempted
		order by o.preference
		limit 1
	) r
	left join lateral (
		select regexp_replace(min(a.error), '^(.{200}).+', E'\\1...') as error
		from (
			select t.id from attempted t where t.name = n.name and t.failed
			order by t.id desc
			limit least(100, greatest(5, 200 / n.failing_types)) -- each costs a lookup
		) f
		cross join lateral (
			select h.error from pgqueue.attempt h where h.namespace = p_namespace and h.task_id = f.id
			order by h.lease_number desc limit 1
		) a
		group by left(a.error, 60)
		order by count(*) desc, 1
		limit 1
	) e on true;
	return query select f.* from pgqueue._failure_findings(p_namespace, v_types) f;
end
$$;
