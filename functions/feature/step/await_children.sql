create or replace function pgqueue.await_children(
	task_id uuid,
	lease_number integer,
	name text,
	children text,
	timeout interval,
	until pgqueue.child_condition default null,
	namespace text default null)
returns pgqueue.wait_result
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('await_children', await_children.namespace);
	v_error text := pgqueue._name_error('children', await_children.children, 200);
	v_group_id uuid;
	v_wait pgqueue.signal_wait;
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	select s.group_id into v_group_id
	from pgqueue.step s
	where s.namespace = v_namespace and s.task_id = await_children.task_id and s.name = await_children.children and s.kind = 'CHILDREN';
	if not found then
		perform pgqueue._lock_for_steps(v_namespace, await_children.task_id, await_children.lease_number);
		raise exception using errcode = '22023',
			message = format('children is %s, but spawn_children has not been called with that name',
				pgqueue._excerpt(to_jsonb(await_children.children)));
	end if;
	v_wait := pgqueue._await(v_namespace, await_children.task_id, await_children.lease_number, await_children.name, 'CHILD_WAIT',
		await_children.timeout, p_group_id => v_group_id, p_until => coalesce(await_children.until, 'ALL'));
	if v_wait.state = 'WAITING' and not pgqueue._untangle(v_namespace, array[await_children.task_id], null) then
		raise exception using errcode = '22023', message = format(
			'task %s cannot wait for the children %s, which are held up in a sequence by a task that needs them: use another sequence_key',
			await_children.task_id, pgqueue._excerpt(to_jsonb(await_children.children)));
	end if;
	return row(v_wait.state, null, v_wait.delay)::pgqueue.wait_result;
end
$$;
comment on function pgqueue.await_children is
'Begins or checks a named wait for the children of one spawn_children step. The first call fixes its deadline. If it returns WAITING, end the handler and call snooze with the returned delay: the task runs again when the condition is met or the deadline passes.
DONE and TIMED_OUT are stored together with each child''s status, which list_children returns with as_of. DONE does not mean that the children succeeded. A timeout does not stop them, and another wait can follow. Without children, the wait is DONE.
task_id, lease_number: from claim. name: as for save_step. children: the name that was passed to spawn_children. timeout: 0 to 3650 days. until: ALL (default), FIRST or FIRST_SUCCESS. namespace: default ''default''.
Errors: PQ011 the task is no longer running under this lease number, 22023 bad argument, too many steps, or a child cannot finish because a task that has started and waits for it is ahead in a sequence.';
