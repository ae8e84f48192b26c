-- Undoes the claim of tasks that are not allowed to start. They become READY again and keep their position in the queue. The claim does not
-- count as an attempt.
--
-- p_reasons is null, or has a wait reason (see _is_wait) for each task. A task without one can be claimed again immediately. If its start
-- was deferred (see _start_tasks), its row then needs no change.
create or replace function pgqueue._unclaim(p_namespace text, p_task_ids uuid[], p_reasons text[])
returns void
language plpgsql
volatile
as $$
declare
	v_now constant timestamptz := pgqueue._now();
begin
	with waiting as materialized (
		select o.row_id, k.reason, o.started
		from unnest(p_task_ids, p_reasons) k (id, reason)
		cross join lateral (
			select u.ctid as row_id, u.status = 'RUNNING' as started
			from pgqueue.task_live u where u.namespace = p_namespace and u.id = k.id limit 1
		) o
		where o.started or k.reason is not null
	)
	update pgqueue.task_live t
	set status = 'READY', claimable = pgqueue._claimable('READY', w.reason), waits_for = w.reason, requeued_at = v_now,
		attempt = t.attempt - w.started::integer, lease_number = t.lease_number - w.started::integer, started_at = null, lease_id = null
	from waiting w
	where t.namespace = p_namespace and t.ctid = w.row_id;
end
$$;
