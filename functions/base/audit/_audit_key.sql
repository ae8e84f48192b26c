-- Returns the hash that identifies the audit log entry for the call that p_part describes. Calls with the same hash share an entry. p_bulk
-- identifies the bulk action or the transaction to which the call belongs (see "Audit log" in README.md).
--
-- The hash covers p_bulk and p_part's role_name, login_name, actor, action, reason and selection. Hashing p_bulk alone would not be safe,
-- because users can choose it freely. A user could then add a call to an entry that shows another role, action or reason.
create or replace function pgqueue._audit_key(p_part pgqueue.audit_part, p_bulk text)
returns uuid
language sql
stable
parallel safe
as $$
select encode(substring(pgqueue._sha256(jsonb_build_array(
	p_part.role_name, p_part.login_name, p_part.actor, p_part.action, p_part.reason, p_part.selection, p_bulk)) for 16), 'hex')::uuid
$$;
