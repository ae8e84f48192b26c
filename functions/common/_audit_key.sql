-- The key of the audit entry that a call continues, or starts. p_bulk identifies the bulk action, and comes from the caller. The key also
-- covers the caller's roles and all that the entry says, so nothing that a caller passes can add to another role's entry, or change one.
create or replace function pgqueue._audit_key(p_part pgqueue.audit_part, p_bulk text)
returns uuid
language sql
stable
parallel safe
as $$
select encode(substring(pgqueue._sha256(jsonb_build_array(
	p_part.role_name, p_part.login_name, p_part.actor, p_part.action, p_part.reason, p_part.selection, p_bulk)) for 16), 'hex')::uuid
$$;
