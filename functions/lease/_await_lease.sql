-- For close_lease: locks a lease's row, and so waits for the claims in progress under that lease. It then waits until the lease's running
-- tasks, except those in p_keep, are no longer locked by other transactions, such as outcomes in progress. It leaves no task locked. Each
-- wait gives up after 500 ms, without an error.
--
-- If p_keep is not empty, the wait for the lease uses the session's lock_timeout instead, and a timeout is an error. Such a caller wants to
-- release the tasks of a claim whose result it never received, and cannot see them until that claim has committed.
create or replace function pgqueue._await_lease(p_namespace text, p_lease_id uuid, p_keep uuid[])
returns void
language plpgsql
volatile
as $$
declare
	v_lock_timeout constant text := current_setting('lock_timeout');
	v_running uuid[];
begin
	begin
		perform pgqueue._set_lock_timeout(case when p_keep = '{}' then '500ms' else v_lock_timeout end);
		perform from pgqueue.lease l where l.namespace = p_namespace and l.id = p_lease_id for update;
		perform pgqueue._set_lock_timeout(v_lock_timeout);
	exception when lock_not_available then
		if p_keep <> '{}' then
			raise;
		end if;
	end;
	v_running := pgqueue._running_tasks(p_namespace, p_lease_id);
	begin
		perform pgqueue._set_lock_timeout('500ms');
		perform from unnest(v_running) r (id)
		cross join lateral (
			select from pgqueue.task_live t
			where t.namespace = p_namespace and t.id = r.id and t.status = 'RUNNING' and (t.lease_id = p_lease_id) is true
				and t.id <> all (p_keep)
			limit 1
			for no key update
		) l;
		raise lock_not_available; -- rolls back to release the locks, some of which are on tasks that have ended meanwhile
	exception when lock_not_available then
		return;
	end;
end
$$;
