-- Inserts a part of an audit entry, and returns its ID and ctid. Without a key, it is an entry of its own.
create or replace function pgqueue._add_audit_part(p_part pgqueue.audit_part, out id uuid, out row_id tid)
returns record
language plpgsql
volatile
as $$
declare
	-- The 12 bits after the UUID's version (7, so 7 * 4096) hold the microseconds. Actions within one millisecond are then listed in order.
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
