-- Inserts p_part into audit_part under a new ID, and returns that ID and the row's ctid. An entry of the audit log consists of all rows
-- (parts) with the same audit_part.key. If p_part.key is null, the new ID becomes the key, so the row starts a new entry.
create or replace function pgqueue._add_audit_part(p_part pgqueue.audit_part, out id uuid, out row_id tid)
returns record
language plpgsql
volatile
as $$
declare
	-- A version 7 UUID has only milliseconds. So that IDs within one millisecond also sort by time, overwrite the UUID's bytes 7 and 8 with
	-- the 4-bit version (7 * 4096) plus the remaining microseconds.
	v_id constant uuid := encode(overlay(uuid_send(pgqueue._new_id(date_trunc('milliseconds', p_part.started_at)))
		placing int2send((7 * 4096 + extract(microseconds from p_part.started_at)::integer % 1000)::smallint) from 7), 'hex')::uuid;
begin
	insert into pgqueue.audit_part as p (namespace, id, key, started_at, count, action, role_name, login_name, actor, reason, selection,
		arguments)
	values (p_part.namespace, v_id, coalesce(p_part.key, v_id), p_part.started_at, p_part.count, p_part.action, p_part.role_name,
		p_part.login_name, p_part.actor, p_part.reason, p_part.selection, p_part.arguments)
	returning p.id, p.ctid into id, row_id;
end
$$;
