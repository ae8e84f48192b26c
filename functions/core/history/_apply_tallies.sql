-- Adds tallies (see _new_tally) to the tables task_count and statistic. Only the session that has locked the archive job (see _lock_job)
-- calls this function, so there is no contention for the rows that it writes. A histogram is stored as an array whose elements are 1000 *
-- count + bucket (see _bucket).
create or replace function pgqueue._apply_tallies(p_namespace text, p_tallies pgqueue._tally[], p_now timestamptz)
returns void
language plpgsql
strict
as $$
declare
	v_counts pgqueue.task_count[];
	v_statistics pgqueue.statistic[];
begin
	-- p_tallies can be large, so it is read once, by the CTE named entry. The other aggregates read that CTE's grouped rows.
	with entry as materialized (
		select e.queue collate "C" as queue, e.name collate "C" as name, e.status,
			date_bin('1 minute', e.created_at, 'epoch') as created_at, date_bin('1 second', e.finished_at, 'epoch') as finished_at,
			pgqueue._bucket(e.waited) as waited, pgqueue._bucket(e.ran) as ran, count(*) as tasks, sum(e.kept) as kept,
			-- The whole days of the wait times are summed separately, as a number. A task whose run_after is in the year 1 has waited 2,000
			-- years, and about 2,900 such waits would overflow a sum of type interval.
			sum(date_part('day', w.waited)) as waited_days, sum(w.waited - date_trunc('day', w.waited)) as waited_sum,
			sum(greatest(e.ran, '0')) as ran_sum
		from (
			select o.queue, o.name, o.status, o.kept, o.created_at, o.finished_at, o.started_at - o.run_after as waited,
				o.finished_at - o.started_at as ran
			from unnest(p_tallies) o
			offset 0 -- prevents inlining, which would repeat the subtractions for each reference
		) e
		cross join lateral (select greatest(e.waited, '0') as waited) w
		group by 1, 2, 3, 4, 5, 6, 7
	), event as (
		select e.queue, e.name, e.finished_at as at, e.status, e.tasks, e.waited, e.ran from entry e
		union all
		select e.queue, e.name, e.created_at, null, sum(e.tasks)::bigint, null, null from entry e group by 1, 2, 3
	)
	select array(
		select row(p_namespace, e.queue, e.name, e.status, sum(e.kept), coalesce(sum(e.tasks) filter (where e.finished_at is not null), 0),
			coalesce(sum(e.tasks) filter (where e.ran is not null), 0),
			sum(e.waited_days::numeric * 86400 + extract(epoch from e.waited_sum)), sum(extract(epoch from e.ran_sum)),
			p_now)::pgqueue.task_count
		from entry e
		group by e.queue, e.name, e.status
	), array(
		select row(p_namespace, p.seconds, b.at, e.queue, e.name, coalesce(sum(e.tasks) filter (where e.status is null), 0),
			coalesce(sum(e.tasks) filter (where e.status = 'SUCCESSFUL'), 0),
			coalesce(sum(e.tasks) filter (where e.status in ('FAILED', 'LOST')), 0),
			coalesce(sum(e.tasks) filter (where e.status = 'DISCARDED'), 0),
			pgqueue._merge_buckets(array_agg(e.tasks * 1000 + e.waited) filter (where e.waited is not null and p.seconds > 1)),
			pgqueue._merge_buckets(array_agg(e.tasks * 1000 + e.ran) filter (where e.ran is not null and p.seconds > 1)),
			0)::pgqueue.statistic
		from event e
		join pgqueue._periods(p_now) p on e.at >= p.kept_from and (p.seconds > 1 or e.status is not null)
		cross join lateral (select date_bin(p.seconds * interval '1 second', e.at, 'epoch') as at) b
		group by p.seconds, b.at, e.queue, e.name
	)
	into v_counts, v_statistics;
	insert into pgqueue.task_count as c
	select n.* from unnest(v_counts) n
	on conflict (namespace, queue, name, status) do update
	set kept = c.kept + excluded.kept, finished = c.finished + excluded.finished, timed = c.timed + excluded.timed,
		waited = c.waited + excluded.waited, ran = c.ran + excluded.ran, changed_at = excluded.changed_at;
	insert into pgqueue.statistic as s
	select n.* from unnest(v_statistics) n
	on conflict (namespace, seconds, at, queue, name) do update
	set created = s.created + excluded.created, successful = s.successful + excluded.successful, failed = s.failed + excluded.failed,
		discarded = s.discarded + excluded.discarded,
		waited = pgqueue._merge_buckets(s.waited || excluded.waited), ran = pgqueue._merge_buckets(s.ran || excluded.ran);
end
$$;
