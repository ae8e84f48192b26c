-- Raises an error unless the caller may call enqueue_many in p_namespace. spawn_children needs this check because it enqueues tasks and
-- every worker role may call it. Without the check, a role could enqueue tasks without being a producer. The caller is identified as in
-- _authorized_caller.
create or replace function pgqueue._require_producer(p_namespace text)
returns void
language plpgsql
stable
as $$
declare
	v_caller name := coalesce(nullif(current_setting('role'), 'none')::name, session_user);
begin
	if not has_function_privilege(v_caller, to_regproc('pgqueue.enqueue_many')::oid, 'execute') then
		raise exception using errcode = '42501', message = format('role %s may not enqueue', to_jsonb(v_caller::text)),
			hint = format('The schema owner can allow it with: select pgqueue.grant_producer(%L)', v_caller);
	end if;
	perform pgqueue._authorized('enqueue_many', p_namespace);
end
$$;
