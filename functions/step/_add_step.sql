-- Adds a step to a running task that the caller has locked. With a deadline, the step is a wait. Returns false if it exists.
create or replace function pgqueue._add_step(
	p_namespace text, p_task_id uuid, p_lease_number integer, p_name text, p_kind pgqueue.step_kind, p_now timestamptz, p_result jsonb, p_deadline timestamptz)
returns boolean
language plpgsql
volatile
as $$
declare
	v_bytes integer := coalesce(octet_length(p_result::text), 0);
	v_state pgqueue.step_state := case when p_deadline is null then 'DONE' else 'WAITING' end::pgqueue.step_state;
	v_count bigint;
	v_total bigint;
	v_unretained boolean;
	v_kind pgqueue.step_kind;
begin
	select count(*) + 1, sum(s.bytes) + v_bytes, exists (select from pgqueue.retention r where r.namespace = p_namespace and r.retention = interval '0')
	into v_count, v_total, v_unretained
	from pgqueue.step s
	where s.namespace = p_namespace and s.task_id = p_task_id;
	insert into pgqueue.step (namespace, task_id, name, number, kind, state, lease_number, bytes, created_at, saved_at, deadline, result)
	values (p_namespace, p_task_id, p_name, v_count, p_kind, v_state, p_lease_number, v_bytes, p_now, case when p_deadline is null then p_now end, p_deadline, p_result)
	on conflict do nothing;
	if found then
		perform pgqueue._check_step_limits('steps', v_count, v_total);
		if v_unretained then -- a completion with an older snapshot would delete the task without this step
			perform pgqueue._check_steps_later(p_namespace, p_task_id);
		end if;
		return true;
	end if;
	select s.kind into v_kind from pgqueue.step s where s.namespace = p_namespace and s.task_id = p_task_id and s.name = p_name;
	if v_kind <> p_kind then
		raise exception using errcode = '22023', message = format('name %s is already used by a %s of this task', to_jsonb(p_name), lower(v_kind::text));
	end if;
	return false;
end
$$;
