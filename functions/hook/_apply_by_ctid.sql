-- Updates or deletes the rows identified by p_ctids, on behalf of _run_operation, and returns the number of changed rows. p_operation
-- selects the table and the change. The caller must keep other sessions from changing the rows, by locking either the rows themselves or
-- the maintenance job that writes them (see _lock_job).
create or replace function pgqueue._apply_by_ctid(p_namespace text, p_operation text, p_ctids tid[])
returns bigint
language plpgsql
volatile
as $$
declare
	v_changed bigint;
begin
	if p_operation = 'mark finished' then
		update pgqueue.task_live t set lease_id = pgqueue._no_lease() where t.namespace = p_namespace and t.ctid = any (p_ctids);
	elsif p_operation = 'release kept' then
		update pgqueue.task_history t set kept_for = null where t.namespace = p_namespace and t.ctid = any (p_ctids);
	elsif p_operation = 'delete rotations' then
		delete from pgqueue.rotation o where o.namespace = p_namespace and o.ctid = any (p_ctids);
	elsif p_operation = 'delete leases' then
		delete from pgqueue.lease l where l.namespace = p_namespace and l.ctid = any (p_ctids);
	elsif p_operation = 'delete statistics' then
		delete from pgqueue.statistic s where s.namespace = p_namespace and s.ctid = any (p_ctids);
	elsif p_operation = 'delete totals' then
		delete from pgqueue.task_count c where c.namespace = p_namespace and c.ctid = any (p_ctids);
	elsif p_operation = 'delete audit tasks' then
		delete from pgqueue.audit_task t where t.namespace = p_namespace and t.ctid = any (p_ctids);
	elsif p_operation = 'delete audit parts' then
		delete from pgqueue.audit_part p where p.namespace = p_namespace and p.ctid = any (p_ctids);
	else
		raise exception using errcode = '42704', message = format('unknown maintenance job %s', p_operation);
	end if;
	get diagnostics v_changed = row_count;
	return v_changed;
end
$$;
