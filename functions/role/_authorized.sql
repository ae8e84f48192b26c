-- Returns the namespace that a public function works in, p_namespace or else p_default, after checking that the caller may call the
-- function there. With a null p_default, a null result means all namespaces.
--
-- EXECUTE privileges decide which functions a role may call at all. This check is needed only if some role has a grant for a single
-- namespace. PUBLIC's USAGE on the type _namespaced_grants serves as a flag for that, so the common case reads no table. After a restore
-- without ACLs, the flag is set until the grants are renewed.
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
