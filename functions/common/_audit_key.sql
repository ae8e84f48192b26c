-- Returns the key of the audit entry that the call described by p_part belongs to. Calls with the same key share an entry. The key is a
-- hash of p_bulk, which identifies the bulk action or the transaction, and of the call's role names, actor, action, reason and selection.
-- Users can choose p_bulk freely, so the other fields are needed to keep a user from adding to another role's entry or changing what an
-- entry says.
create or replace function pgqueue._audit_key(p_part pgqueue.audit_part, p_bulk text)
returns uuid
language sql
stable
parallel safe
as $$
select encode(substring(pgqueue._sha256(jsonb_build_array(
	p_part.role_name, p_part.login_name, p_part.actor, p_part.action, p_part.reason, p_part.selection, p_bulk)) for 16), 'hex')::uuid
$$;
