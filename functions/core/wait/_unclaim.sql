-- Undoes the claim of tasks that are not allowed to start. They become READY again and keep their position in the queue. The claim does not
-- count as an attempt.
--
-- p_keys and p_reasons have one element per task in p_task_ids, and either array may be null. If a task has a resource key in p_keys, it is
-- made to wait for that key. Otherwise, its element of p_reasons becomes its wait reason (see _is_wait). If both elements are null, the
-- task can be claimed again immediately.
create or replace function pgqueue._unclaim(p_namespace text, p_task_ids uuid[], p_keys text[], p_reasons text[] default null)
returns void
language plpgsql
volatile
as $$
declare
	v_now constant timestamptz := pgqueue._now();
begin
	with waiting as materialized (
		select o.row_id, coalesce(pgqueue._key_wait(k.key), k.reason) as reason
		from unnest(p_task_ids, p_keys, p_reasons) k (id, key, reason)
		cross join lateral (select u.ctid as row_id from pgqueue.task_live u where u.namespace = p_namespace and u.id = k.id limit 1) o
	)
	update pgqueue.task_live t
	set status = 'READY', claimable = pgqueue._claimable('READY', w.reason), waits_for = w.reason, requeued_at = v_now,
		attempt = t.attempt - 1, lease_number = t.lease_number - 1, started_at = null, lease_id = null
	from waiting w
	where t.namespace = p_namespace and t.ctid = w.row_id;
end
$$;
