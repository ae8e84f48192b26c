-- Records an operator's action in the audit log. Call it once per call that changed something, with the public function's name.
-- p_arguments: an object without task IDs, payloads or signal values. p_task_ids: the changed tasks; an empty array records nothing, and
-- null means that the action lists no tasks. p_count: how many tasks such an action has affected.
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
	elsif p_count is not null and pgqueue._audit_setting('bulk_id', 100) is not null then -- equal calls of a bulk action share an entry
		v_call.key := pgqueue._open_audit_key(p_namespace,
			pgqueue._audit_key(v_call, pgqueue._audit_setting('bulk_id', 100) || v_call.arguments::text), v_call.started_at);
	end if;
	perform pgqueue._add_audit_part(v_call);
end
$$;
