-- Validates the namespace and key passed to a function that changes limits. p_key is a resource key, or a class of keys such as tenant:*.
-- Returns the error message, or null if both are valid.
create or replace function pgqueue._scope_error(p_namespace text, p_key text)
returns text
language sql
stable
parallel safe
as $$
select coalesce(
	pgqueue._name_error('namespace', p_namespace, 48),
	pgqueue._name_error('key', p_key, 512),
	case when p_key ~ E'\\*' and p_key !~ E'^[^:*]+:\\*$' then
		format('key is %s, but * is only allowed at the end, directly after the first colon, as in tenant:*', to_jsonb(p_key)) end)
$$;
