-- Takes back tasks of one expired lease; the caller holds its row. Compare-and-set, and rows that others hold are passed over.
-- p_task_id narrows it to one task.
--
-- Any of the tasks may have killed the worker, so all become suspects. A first crash restricts nothing. Each further one splits the suspects into quarters,
-- and a last attempt runs without other suspects, so the culprit ends up failing alone.
create or replace function pgqueue._reap_lease(p_lease pgqueue.lease, p_now timestamptz, p_limit bigint, p_task_id uuid default null)
returns pgqueue.reaped
language plpgsql
volatile
as $$
declare
	v_reaped pgqueue.reaped;
	v_end record;
	v_statuses pgqueue.task_status[];
	v_ids uuid[];
	v_suspects uuid[];
	v_limits integer[];
	v_numbers integer[];
	v_attempts integer[];
	v_starts timestamptz[];
begin
	with dead as materialized (
		select t.id, t.lease_number, t.attempt, t.max_attempts, t.started_at, t.crash_limit
		from pgqueue.task_live t
		where t.namespace = p_lease.namespace and t.lease_id = p_lease.id and t.status = 'RUNNING'
			and p_lease.renewed_at + coalesce((t.policy ->> 'lease')::bigint, 0) * interval '1 millisecond' <= p_now
			and (p_task_id is null or t.id = p_task_id)
		order by t.id
		limit p_limit
		for no key update skip locked
	)
	select array_agg(d.id), array_agg(case when d.attempt < d.max_attempts then 'READY' else 'LOST' end::pgqueue.task_status),
		array_agg(d.lease_number), array_agg(d.attempt), array_agg(d.started_at), array_agg(d.id) filter (where d.crash_limit is not null),
		array_agg(case when d.attempt + 1 >= d.max_attempts then 1 when d.crash_limit is null then 1000000
			else (select count(o.crash_limit)::integer + 3 from dead o) / 4 end)
	into v_ids, v_statuses, v_numbers, v_attempts, v_starts, v_suspects, v_limits
	from dead d;
	v_end := pgqueue._end_tasks(p_lease.namespace, v_ids, v_statuses, p_now, p_fence => true, p_crash_limits => v_limits);
	if p_lease.suspects is not null then
		update pgqueue.lease l set suspects = v_suspects where l.namespace = p_lease.namespace and l.id = p_lease.id; -- for _diagnose_crashes
	end if;
	select count(*) filter (where s = 'READY'), count(*) filter (where s = 'LOST'), count(*) filter (where s = 'DISCARDED') into v_reaped from unnest(v_end.statuses) s;
	insert into pgqueue.attempt (namespace, task_id, lease_number, attempt, outcome, worker, started_at, finished_at, error)
	select p_lease.namespace, k.id, k.number, k.attempt, 'LOST', p_lease.worker, k.started_at, p_now,
		format('lease of worker %s expired at %s', p_lease.worker, p_lease.expires_at)
	from unnest(v_ids, v_numbers, v_attempts, v_starts) k (id, number, attempt, started_at)
	on conflict do nothing;
	perform pgqueue._ended(p_lease.namespace, v_end.ended);
	return v_reaped;
end
$$;
