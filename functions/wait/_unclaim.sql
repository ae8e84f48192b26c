-- Undoes the claim of tasks that may not start. They become READY again, spend no attempt and keep their place in the queue.
--
-- p_keys and p_reasons are parallel to p_task_ids, and either may be null. If a task has a resource key in p_keys, it is made to wait for
-- that key. Otherwise it gets its wait reason from p_reasons. With neither, it stays claimable.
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
