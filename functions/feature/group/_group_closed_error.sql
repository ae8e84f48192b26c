-- Checks that a group accepts new members. If the group does not exist or seal_group has closed it, the function returns a receipt that
-- carries an error (see _error_receipt). Otherwise it returns null and locks the task that waits for the group, which blocks seal_group
-- until this transaction ends.
create or replace function pgqueue._group_closed_error(p_namespace text, p_group_id uuid)
returns pgqueue.receipt
language plpgsql
volatile
as $$
begin
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_group_id and t.status = 'READY'
		and pgqueue._group_wait(p_group_id, 'open') = any (pgqueue._waits(t.waits_for, t.also_waits_for))
	for key share;
	return case when not found then
		pgqueue._error_receipt('PQ009', format('cannot join group %s: it is sealed or does not exist', p_group_id)) end;
end
$$;
