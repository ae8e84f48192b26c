create or replace function pgqueue.close_lease(
	lease_id uuid,
	keep uuid[] default null,
	namespace text default null)
returns bigint
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set plan_cache_mode = force_custom_plan
as $$
declare
	v_namespace text := pgqueue._authorized('close_lease', close_lease.namespace);
	v_now timestamptz := pgqueue._now();
	v_ids uuid[];
	v_end record;
	v_queues text[];
begin
	perform from pgqueue.lease l
	where l.namespace = v_namespace and l.id = close_lease.lease_id and l.closed_at is null
	for update;
	if not found then
		return 0::bigint;
	end if;
	select coalesce(array_agg(h.id), '{}') into v_ids
	from (
		select t.id
		from pgqueue.task_live t
		where t.namespace = v_namespace and t.lease_id = close_lease.lease_id and t.status = 'RUNNING'
			and (close_lease.keep is null or t.id <> all (close_lease.keep))
		for no key update
	) h;
	if v_ids <> '{}' then
		v_end := pgqueue._end_tasks(v_namespace, v_ids, array_fill('READY'::pgqueue.task_status, array[cardinality(v_ids)]), v_now, p_refund => true, p_fence => true);
		perform pgqueue._notify(v_namespace, q) from pgqueue._ended(v_namespace, v_end.ended) q;
	end if;
	perform pgqueue._end_lease(v_namespace, close_lease.lease_id, v_now);
	-- The worker may have been the one that looked for tasks in place of others, who wait.
	v_queues := array(select q.name from pgqueue.queue q where q.namespace = v_namespace);
	perform pgqueue._notify(v_namespace, q) from pgqueue._hush(v_namespace, v_queues, false) q;
	return cardinality(v_ids)::bigint;
end
$$;
comment on function pgqueue.close_lease is
'Ends a worker session. Its unfinished tasks become READY immediately, without using up an attempt, or DISCARDED if they were cancelled or have a LATEST follower. Returns the number of tasks released, or 0 if the lease no longer exists.
keep: IDs of tasks that the worker is still running; default none. The lease stays open for them, and must still be renewed and closed. A worker that lost the response to a claim uses this to release the tasks it never received.';
