{{- $columns := `o.id, o.name, o.status, o.attempt, o.run_after, o.suspended_in, o.lease_number, o.started_at, o.finished_at,
			o.superseded_by, o.expired, o.backoff_until` -}}
{{- $requeued := "from pgqueue.task_live o where o.namespace = p_namespace and o.claimable and o.requeued_at >=" -}}
{{- /* Whether the task t is waiting for its next attempt or has ended with a failed one. A suspended task has not failed: its handler is
sleeping, or waiting for a signal or for child tasks (see _await). */ -}}
{{- define "has failed" }}(t.status in ('FAILED', 'LOST')
			or pgqueue._unretried_failure(t.superseded_by, t.expired, t.backoff_until, t.attempt)
			or t.status = 'READY' and t.attempt > 0 and t.run_after > p_now and t.suspended_in is distinct from t.lease_number)
{{- end -}}
-- Returns the task types with at least five failures in the last hour, each with the ID of one of them. That is the median, so a few stray
-- failures of the type cannot move it away from an outage. Unlike _failed_tasks and _retrying_tasks, this function reads a bounded part of
-- each index, and does not look up attempts. The counts are those of the tasks that it has read, which include few archived ones.
-- successes is null if more tasks await archiving than it reads.
create or replace function pgqueue._failing_types(
	p_namespace text, p_now timestamptz, out task_name text, out task_id uuid, out failures bigint, out permanent bigint,
	out successes bigint)
returns setof record
language plpgsql
stable
as $$
declare
	v_since constant timestamptz := p_now - interval '1 hour';
	v_first timestamptz;
	v_moments timestamptz[];
begin
	select o.requeued_at into v_first {{ $requeued }} v_since order by o.requeued_at limit 1;
	v_moments := array(select v_first + (p_now - v_first) * i / 60 from generate_series(0, 59) i where v_first is not null);
	return query
	with unarchived as materialized (
		select {{ $columns }}
		from pgqueue.task_live o where o.namespace = p_namespace and o.lease_id is not null
		order by o.lease_id desc limit {{ template "max scanned" }}
	)
	select t.name, percentile_disc(0.5) within group (order by t.id) filter (where {{ template "has failed" }}),
		count(*) filter (where {{ template "has failed" }}),
		count(*) filter (where t.status in ('FAILED', 'LOST')),
		case when (select count(*) from unarchived) < {{ template "max scanned" }} then count(*) filter (where t.status = 'SUCCESSFUL') end
	from (
		-- Retrying tasks: the latest ones, and a few from all over the hour. Each may be on another page.
		(select {{ $columns }} {{ $requeued }} v_since order by o.requeued_at desc limit 1000)
		union
		select r.*
		from unnest(v_moments) m (at)
		cross join lateral (select {{ $columns }} {{ $requeued }} m.at order by o.requeued_at limit 25) r
		union all
		-- Finished tasks that await archiving.
		select * from unarchived
		union all
		-- Archived tasks: those that are exempt from pruning, those that were discarded after a failure, and each type's other failures.
		(select {{ $columns }}
		from pgqueue.task_history o where o.namespace = p_namespace and o.kept_for is not null order by o.kept_for desc limit 1000)
		union all
		(select {{ $columns }}
		from pgqueue.task_history o
		where o.namespace = p_namespace and pgqueue._unretried_failure(o.superseded_by, o.expired, o.backoff_until, o.attempt)
			and o.finished_at >= v_since
		order by o.finished_at desc limit 1000)
		union all
		select h.*
		from pgqueue._archived c
		cross join lateral (
			select {{ $columns }}
			from pgqueue.task_history o
			where o.namespace = p_namespace and o.queue = c.queue and o.name = c.name and o.status = c.status and o.kept_for is null
				and o.finished_at >= v_since
			order by o.finished_at desc limit 25
		) h
		where c.namespace = p_namespace and c.status in ('FAILED', 'LOST')
	) t
	where greatest(t.started_at, t.finished_at) >= v_since
	group by t.name
	having count(*) filter (where {{ template "has failed" }}) >= 5;
end
$$;
