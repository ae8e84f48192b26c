-- Inserts a step of a running task, and returns true. If the task already has a step with this name, it returns false instead, unless that
-- step is a stored error (state FAILED), which it replaces. Raises an error if the name belongs to another kind of step or wait, or if the
-- task would exceed the limits on steps.
-- This function does not check that the task is still running under p_lease_number. The caller must check that and lock the task's row (see
-- _lock_for_steps), either before or after this call, in the same transaction.
create or replace function pgqueue._add_step(
	p_namespace text, p_task_id uuid, p_lease_number integer, p_name text, p_kind pgqueue.step_kind, p_state pgqueue.step_state,
	p_now timestamptz, p_result jsonb, p_deadline timestamptz default null, p_signals text[] default null, p_group_id uuid default null,
	p_until pgqueue.child_condition default null)
returns boolean
language plpgsql
volatile
as $$
declare
	v_bytes integer := coalesce(octet_length(p_result::text), 0);
	v_saved_at timestamptz := case when p_deadline is null then p_now end;
	v_count bigint;
	v_number integer;
	v_total bigint;
	v_recount boolean;
	v_zero_retention boolean;
	v_old record;
begin
	loop
		-- The last step's number and total are upper bounds, so the others need to be counted only near a limit. A step with children is
		-- inserted before its task is locked, so concurrent steps may be missing from its total.
		select l.number + 1, l.number + bigint '1', l.total_bytes + v_bytes::bigint, l.kind = 'CHILDREN',
			exists (select from pgqueue.retention r where r.namespace = p_namespace and r.retention = interval '0')
		into v_number, v_count, v_total, v_recount, v_zero_retention
		from (select) o
		left join (
			select s.number, s.total_bytes, s.kind from pgqueue.step s
			where s.namespace = p_namespace and s.task_id = p_task_id and s.total_bytes is not null
			order by s.number desc limit 1
		) l on true;
		if (v_recount or v_count > {{ template "max steps" }} or v_total > {{ template "max step bytes" }}) is not false then
			select greatest(max(s.number), count(*)::integer) + 1, count(*) + 1, coalesce(sum(s.bytes), 0) + v_bytes
			into v_number, v_count, v_total
			from pgqueue.step s
			where s.namespace = p_namespace and s.task_id = p_task_id;
		end if;
		insert into pgqueue.step (
			namespace, task_id, name, number, kind, state, lease_number, bytes, created_at, saved_at, deadline, result,
			signals, group_id, until, total_bytes)
		values (p_namespace, p_task_id, p_name, v_number, p_kind, p_state, p_lease_number, v_bytes, p_now, v_saved_at, p_deadline, p_result,
			p_signals, p_group_id, p_until, case when pgqueue._require_primary_key('pgqueue.step') then v_total::integer end)
		on conflict do nothing;
		exit when found;
		select s.kind, s.state, s.signals, s.group_id, s.until into v_old
		from pgqueue.step s
		where s.namespace = p_namespace and s.task_id = p_task_id and s.name = p_name;
		if v_old.state <> 'FAILED' then
			if v_old.kind <> p_kind or (v_old.signals is null) <> (p_signals is null) then
				raise exception using errcode = '22023', message = format('name %s is already used by a %s of this task', to_jsonb(p_name),
					case when v_old.signals is not null then 'wait for any signal' when v_old.until is not null then 'wait for children'
						when v_old.group_id is not null then 'step with children' else lower(v_old.kind::text collate "C") end);
			elsif p_until is not null and (v_old.group_id, v_old.until) <> (p_group_id, p_until) then
				raise exception using errcode = '22023',
					message = format('name %s is already used by a wait for other children or another condition', to_jsonb(p_name));
			end if;
			return false;
		end if;
		delete from pgqueue.step s where s.namespace = p_namespace and s.task_id = p_task_id and s.name = p_name and s.state = 'FAILED';
	end loop;
	perform pgqueue._check_step_limits('steps', v_count, v_total);
	if v_zero_retention then
		-- With a retention of 0, a task is deleted together with its steps when it completes. If the completing transaction's snapshot does
		-- not include this step, the step outlives its task. Ask maintenance to check for that and delete the step.
		perform pgqueue._defer_step_check(p_namespace, p_task_id);
	end if;
	return true;
end
$$;
