-- Reclaims running tasks of a lost lease, and returns their new statuses. The caller has locked the tasks. A LOST attempt is recorded for
-- each. A task becomes READY, or LOST if it has no attempt left, unless _end_tasks discards it.
--
-- Any of the tasks may have crashed the worker, so each becomes a "suspect" and gets a crash_limit. While a suspect runs under a lease, at
-- most crash_limit suspects, including itself, may run under that lease. Repeated crashes lower the limit, so the task that causes them
-- eventually runs without other suspects and fails alone. The first rule that applies sets the limit, and quarters are rounded up:
--
-- - The task belongs to a batch handler, and its limit is not 1. Its lost attempt is refunded, which means that it does not count toward
--   max_attempts. The limit becomes a quarter of the number of refunded tasks, or a quarter of the previous limit if that is smaller. The
--   limit thus falls with every refund, so refunds cannot repeat forever.
-- - The task has at most one attempt left. The limit becomes 1.
-- - This is the task's first crash. The limit becomes 1000000, which restricts nothing.
-- - Otherwise the limit becomes a quarter of the number of reclaimed tasks that were already suspects.
create or replace function pgqueue._reap_tasks(p_lease pgqueue.lease, p_task_ids uuid[], p_now timestamptz)
returns pgqueue.task_status[]
language plpgsql
volatile
as $$
declare
	v_error constant text := format('lease of worker %s expired at %s', coalesce(p_lease.worker, '(unknown)'),
		coalesce(p_lease.expires_at, p_lease.lost_at));
	v_end record;
	v_statuses pgqueue.task_status[];
	v_ids uuid[];
	v_suspects uuid[];
	v_refunded tid[];
	v_limits integer[];
	v_numbers integer[];
	v_attempts integer[];
	v_starts timestamptz[];
begin
	with dead as materialized (
		select t.*
		from unnest(p_task_ids) i (id)
		cross join lateral (
			select o.id, o.lease_number, o.attempt, o.max_attempts, o.started_at, o.crash_limit, o.ctid as row_id,
				(o.name = any (p_lease.batch_names) and o.crash_limit is distinct from 1) is true as refunded
			from pgqueue.task_live o
			where o.namespace = p_lease.namespace and o.id = i.id
			limit 1
		) t
	)
	select array_agg(d.id), array_agg(case when d.attempt < d.max_attempts or d.refunded then 'READY' else 'LOST' end::pgqueue.task_status),
		array_agg(d.lease_number), array_agg(d.attempt), array_agg(d.started_at), array_agg(d.id) filter (where d.crash_limit is not null),
		array_agg(d.row_id) filter (where d.refunded),
		array_agg(case
			when d.refunded then (least(d.crash_limit, (select count(*)::integer from dead o where o.refunded)) + 3) / 4
			when d.attempt + 1 >= d.max_attempts then 1 when d.crash_limit is null then 1000000
			else (select count(o.crash_limit)::integer + 3 from dead o) / 4 end)
	into v_ids, v_statuses, v_numbers, v_attempts, v_starts, v_suspects, v_refunded, v_limits
	from dead d;
	insert into pgqueue.attempt (namespace, task_id, lease_number, attempt, outcome, worker, started_at, finished_at, error)
	select p_lease.namespace, k.id, k.number, k.attempt, 'LOST', p_lease.worker, k.started_at, p_now, v_error
	from unnest(v_ids, v_numbers, v_attempts, v_starts) k (id, number, attempt, started_at)
	where pgqueue._require_primary_key('pgqueue.attempt')
	on conflict do nothing;
	if v_refunded is not null then
		update pgqueue.task_live t
		set attempt = t.attempt - 1
		from unnest(v_refunded) r (row_id)
		where t.namespace = p_lease.namespace and t.ctid = r.row_id;
	end if;
	v_end := pgqueue._end_tasks(p_lease.namespace, v_ids, v_statuses, p_now, p_fence => true, p_crash_limits => v_limits);
	-- lease.suspects lists the tasks started under this lease that were suspected of causing an earlier crash. Replace the list with only
	-- those that were still running at this crash. _diagnose_crashes reports a task if it is the only one in the list.
	if p_lease.suspects is not null then
		perform from pgqueue.lease l where l.namespace = p_lease.namespace and l.id = p_lease.id for no key update skip locked;
		if found then
			update pgqueue.lease l set suspects = v_suspects where l.namespace = p_lease.namespace and l.id = p_lease.id;
		end if;
	end if;
	perform pgqueue._notify(p_lease.namespace, q) from pgqueue._on_ended(p_lease.namespace, v_end.ended) q;
	return v_end.statuses;
end
$$;
