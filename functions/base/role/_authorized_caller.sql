-- Returns p_namespace if the caller has a grant (a row in role_grant) that covers p_function in that namespace, and otherwise raises an
-- error. A null p_namespace requires a grant for all namespaces. The schema's owner needs no grant.
--
-- The caller is taken to be the session's role, because a SECURITY DEFINER function cannot determine which role called it directly. So if
-- the session calls pgqueue through an application's own SECURITY DEFINER function, the session's role needs the grant. The grants of that
-- function's owner are not considered.
create or replace function pgqueue._authorized_caller(p_function text, p_namespace text)
returns text
language plpgsql
stable
as $$
declare
	v_caller name := coalesce(nullif(current_setting('role'), 'none')::name, session_user);
	v_grant record;
begin
	perform pgqueue._reject_restricted_operation(p_function);
	if pg_has_role(v_caller, current_user, 'usage') then
		return p_namespace;
	end if;
	for v_grant in select g.role_name, g.kind from pgqueue.role_grant g where g.namespace in ('', p_namespace) loop
		if pgqueue._grant_covers(v_grant.kind, p_function)
			and pg_has_role(v_caller, to_regrole(quote_ident(v_grant.role_name))::oid, 'usage') then
			return p_namespace;
		end if;
	end loop;
	raise exception using errcode = '42501',
		message = format('role %s may not call pgqueue.%s in %s', to_jsonb(v_caller::text), p_function,
			coalesce('namespace ' || pgqueue._excerpt(to_jsonb(p_namespace)), 'all namespaces')),
		hint = 'The role needs a grant, even when it calls through another role''s function. Grants are listed in pgqueue.role_grant.';
end
$$;
