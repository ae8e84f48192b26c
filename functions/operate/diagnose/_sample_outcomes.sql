-- Returns a sample of the tasks that have succeeded or failed in the last hour. No index orders attempts by time, so it is taken from the
-- 2,000 newest tasks of the last day. In a backlog, those may all still be waiting to run, so it is also taken from the tasks that were
-- created just before and after these failures:
-- - One of each type in _failing_types. Only tasks of that type count, so that other types' failures do not change its rate.
-- - The newest task of the last day that has a failed attempt, in case _failing_types has reached its limits.
create or replace function pgqueue._sample_outcomes(p_namespace text, p_now timestamptz)
returns table (id uuid, name text, at timestamptz, failed boolean, unretried boolean, permanent boolean)
language plpgsql
stable
{{ template "indexed profile" }}
as $$
declare
	v_day_ago constant uuid := pgqueue._min_id_at(p_now - interval '1 day');
	v_names text[];
	v_ids uuid[];
	v_each_side integer;
begin
	select array_agg(f.task_name), array_agg(f.task_id), greatest(least(1000, 2000 / nullif(count(*), 0)), 25)
	into v_names, v_ids, v_each_side
	from pgqueue._failing_types(p_namespace, p_now) f;
	return query
	with tasks as not materialized (
		select t.id, t.name, t.status, greatest(t.started_at, t.finished_at) as at, {{ template "has failed" }} as failed,
			pgqueue._unretried_failure(t.superseded_by, t.expired, t.backoff_until, t.attempt) as unretried
		from pgqueue.task t
		where t.namespace = p_namespace
	), failures (name, id, each_side) as (
		select f.name, f.id, v_each_side from unnest(v_names, v_ids) f (name, id)
		union all
		(select null, a.task_id, 1000 from pgqueue.attempt a where a.namespace = p_namespace and a.task_id >= v_day_ago
		order by a.task_id desc limit 1)
	), sampled as (
		(select * from tasks r where r.id >= v_day_ago order by r.id desc limit 2000)
		union
		select near.*
		from failures f
		cross join lateral (
			(select * from tasks r where r.id <= f.id order by r.id desc limit f.each_side)
			union all
			(select * from tasks r where r.id > f.id order by r.id limit f.each_side)
		) near
		where near.name = coalesce(f.name, near.name)
	)
	select l.id, l.name, l.at, l.failed, l.unretried, l.status in ('FAILED', 'LOST')
	from sampled l
	where l.at >= p_now - interval '1 hour' and (l.failed or l.status = 'SUCCESSFUL');
end
$$;
