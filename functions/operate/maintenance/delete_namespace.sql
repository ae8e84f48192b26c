create or replace function pgqueue.delete_namespace(
	force boolean default null,
	namespace text default null)
returns bigint
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "custom profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('delete_namespace', delete_namespace.namespace, null);
	v_now timestamptz := pgqueue._now();
	v_worker text;
	v_queues text[];
	v_deleted bigint;
	v_tasks bigint := bigint '0';
begin
	if v_namespace is null then
		raise exception using errcode = '22004', message = 'namespace is required',
			hint = 'This function has no default: select pgqueue.delete_namespace(namespace => ''test'')';
	end if;
	select l.worker into v_worker from pgqueue.lease l where l.namespace = v_namespace and l.expires_at > v_now limit 1;
	if found and delete_namespace.force is not true then
		raise exception using errcode = 'PQ009',
			message = format('worker %s is active in namespace %s', to_jsonb(v_worker), to_jsonb(v_namespace)),
			hint = 'Check that this is the right database, then stop the worker or pass force => true.';
	end if;
	-- Idle workers are registered for notifications in the table "queue", and deleting its rows below removes those registrations. Notify
	-- the workers, so that each one claims again and thereby registers again.
	v_queues := array(select q.name from pgqueue.queue q where q.namespace = v_namespace);
	perform pgqueue._notify(v_namespace, q, p_deferrable => false) from unnest(v_queues) q;
	-- Delete the namespace's rows from every table, except for grants, the audit log and unexpired leases. To avoid deadlocks, the order of
	-- the first statements follows "Lock order" in README.md.
	delete from pgqueue.chore c where c.namespace = v_namespace;
	delete from pgqueue.unique_window w where w.namespace = v_namespace;
	delete from pgqueue.unique_lock l where l.namespace = v_namespace;
	delete from pgqueue.sequence_lock l where l.namespace = v_namespace;
	delete from pgqueue.lease l where l.namespace = v_namespace and (l.expires_at > v_now) is not true;
	-- Delete twice, because the first DELETE misses a task that another transaction concurrently moves between the partitions task_live and
	-- task_history. The move inserts a new row, which only a later statement's snapshot includes.
	for v_pass in 1 .. 2 loop
		delete from pgqueue.task t where t.namespace = v_namespace;
		get diagnostics v_deleted = row_count;
		v_tasks := v_tasks + v_deleted;
	end loop;
	delete from pgqueue.sequence_entry e where e.namespace = v_namespace;
	delete from pgqueue.group_member m where m.namespace = v_namespace;
	delete from pgqueue.group_check c where c.namespace = v_namespace;
	delete from pgqueue.step s where s.namespace = v_namespace;
	delete from pgqueue.signal s where s.namespace = v_namespace;
	delete from pgqueue.step_check s where s.namespace = v_namespace;
	delete from pgqueue.attempt_log l where l.namespace = v_namespace;
	delete from pgqueue.attempt a where a.namespace = v_namespace;
	delete from pgqueue.failure_record r where r.namespace = v_namespace;
	delete from pgqueue.failed_key f where f.namespace = v_namespace;
	delete from pgqueue.task_copy c where c.namespace = v_namespace;
	delete from pgqueue.pause p where p.namespace = v_namespace;
	delete from pgqueue.deferred_notification n where n.namespace = v_namespace;
	delete from pgqueue.queue q where q.namespace = v_namespace;
	delete from pgqueue.resource_key s where s.namespace = v_namespace;
	delete from pgqueue.resource_stall s where s.namespace = v_namespace;
	delete from pgqueue.resource_state s where s.namespace = v_namespace;
	delete from pgqueue.resource_charge c where c.namespace = v_namespace;
	delete from pgqueue.resource_start s where s.namespace = v_namespace;
	delete from pgqueue.app_release r where r.namespace = v_namespace;
	delete from pgqueue.declaration d where d.namespace = v_namespace;
	delete from pgqueue.batch_handler h where h.namespace = v_namespace;
	delete from pgqueue.schedule s where s.namespace = v_namespace;
	delete from pgqueue.scope s where s.namespace = v_namespace;
	delete from pgqueue.fairness_weight w where w.namespace = v_namespace;
	delete from pgqueue.rotation r where r.namespace = v_namespace;
	delete from pgqueue.claim_position p where p.namespace = v_namespace;
	delete from pgqueue.task_type y where y.namespace = v_namespace;
	delete from pgqueue.declaration_change c where c.namespace = v_namespace;
	delete from pgqueue.retention r where r.namespace = v_namespace;
	delete from pgqueue.count_log l where l.namespace = v_namespace;
	delete from pgqueue.task_count c where c.namespace = v_namespace;
	delete from pgqueue.statistic s where s.namespace = v_namespace;
	perform pgqueue._audit(v_namespace, 'delete_namespace', jsonb_build_object('force', delete_namespace.force), p_count => v_tasks);
	return v_tasks;
end
$$;
comment on function pgqueue.delete_namespace is
'Deletes everything in a namespace except role grants and the audit log: tasks in every state, keys, windows, declared types, limits, weights, pauses, schedules, retention settings, statistics and queue state. Use it to reset tests or remove a tenant. Returns the number of tasks deleted. Other namespaces are not blocked.
force: if true, delete even while a worker has an open lease. The worker keeps running, and its outcomes are rejected as LEASE_LOST. Default false. namespace: required.
Errors: PQ009 a worker is active in the namespace, 22004 no namespace.';
