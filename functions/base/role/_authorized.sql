-- Checks that the caller may call the public function p_function in a namespace, and returns that namespace: p_namespace or, if that is
-- null, p_default. Functions that can work on all namespaces pass a null p_default, and a null result then means all namespaces.
--
-- EXECUTE privileges decide which functions a role may call at all, so the namespace check is needed only if some row in role_grant is for
-- a single namespace. To avoid reading that table on every call, a privilege serves as a flag: the check runs only if PUBLIC has USAGE on
-- the type _namespaced_grants (see _apply_grants). PostgreSQL grants that privilege by default, so after a restore without ACLs the check
-- is enabled, whether or not it is needed, until renew_grants updates the flag.
create or replace function pgqueue._authorized(p_function text, p_namespace text, p_default text default 'default')
returns text
language sql
stable
as $$
select case
	when has_type_privilege('public', 'pgqueue._namespaced_grants'::regtype::oid, 'usage')
		then pgqueue._authorized_caller(p_function, coalesce(p_namespace, p_default))
	else coalesce(p_namespace, p_default)
end
$$;
