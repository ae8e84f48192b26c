-- Records an operator's action in the audit log. A public function that has changed something calls it once, and passes its own name as
-- p_action.
-- p_arguments: the call's arguments as a JSON object, without task IDs, payloads or signal values.
-- p_task_ids: the changed tasks. If it is empty, nothing is recorded. If it is null, the action is recorded without a list of tasks.
-- p_count: the number of affected tasks, for an action without such a list.
create or replace function pgqueue._audit(
	p_namespace text, p_action text, p_arguments jsonb default null, p_task_ids uuid[] default null, p_count bigint default null)
returns void
language plpgsql
volatile
as $$
declare
	v_call pgqueue.audit_part;
begin
	if cardinality(p_task_ids) = 0 then
		return;
	end if;
	v_call := row(p_namespace, null, null, pgqueue._now(), coalesce(p_count, 0), p_action,
		coalesce(nullif(current_setting('role'), 'none'), session_user::text), session_user::text,
		pgqueue._audit_setting('actor', 200), pgqueue._audit_setting('reason', 1000), pgqueue._audit_setting('selection', 2000),
		coalesce(jsonb_strip_nulls(p_arguments), '{}'))::pgqueue.audit_part;
	if p_task_ids is not null then
		perform pgqueue._audit_tasks(v_call, p_task_ids);
		return;
	elsif p_count is not null and pgqueue._audit_setting('bulk_id', 100) is not null then
		-- The setting pgqueue.bulk_id marks calls as belonging to one bulk action. Calls with the same bulk_id and the same arguments share
		-- one entry of the audit log.
		v_call.key := pgqueue._open_audit_key(p_namespace,
			pgqueue._audit_key(v_call, pgqueue._audit_setting('bulk_id', 100) || v_call.arguments::text), v_call.started_at);
	end if;
	perform pgqueue._add_audit_part(v_call);
end
$$;
