-- Makes the tasks at p_rows claimable, and returns the queues to notify. Skips locked tasks, and those that wait for anything but a claim's
-- reason. p_keep_listed: whether the tasks keep their places in the wait lists of their resource keys.
create or replace function pgqueue._wake_tasks(p_namespace text, p_rows tid[], p_keep_listed boolean)
returns text[]
language plpgsql
volatile
strict
as $$
declare
	v_now constant timestamptz := pgqueue._now();
	v_queues text[];
begin
	with woken as (
		update pgqueue.task_live t
		set claimable = true, waits_for = case when p_keep_listed and pgqueue._is_wait(t.waits_for, 'key') then t.waits_for end,
			requeued_at = case when t.claimable then t.requeued_at else v_now end
		where t.namespace = p_namespace and t.ctid = any (array(
			select o.ctid
			from pgqueue.task_live o
			where o.namespace = p_namespace and o.ctid = any (p_rows)
				and (o.status = 'READY' and pgqueue._checked_by_claims(o.waits_for)) is true
				and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
			for no key update skip locked))
		returning t.queue
	)
	select array_agg(distinct w.queue) into v_queues from woken w;
	if v_queues is null then
		return null;
	end if;
	return array(select q from unnest(v_queues) n cross join lateral pgqueue._queues_to_notify(p_namespace, n, v_now, v_now) q);
end
$$;
