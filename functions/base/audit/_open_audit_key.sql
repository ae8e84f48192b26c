-- Returns the key of the audit log entry to which an operator's action should be added. Actions with the same key, such as the calls of one
-- bulk operation, share one entry (see _audit).
--
-- The result is p_key, unless the entry with that key is too old to accept more actions (see _audit_max_duration). In that case the
-- function tries the hash of p_key, then the hash of that hash, and so on, until the key's entry is recent enough or does not exist yet.
-- Later calls with p_key try the same keys, and so find the same new entry.
create or replace function pgqueue._open_audit_key(p_namespace text, p_key uuid, p_now timestamptz)
returns uuid
language plpgsql
stable
as $$
declare
	v_key uuid := p_key;
	v_started_at timestamptz;
begin
	loop
		select p.started_at into v_started_at
		from pgqueue.audit_part p
		where p.namespace = p_namespace and p.key between v_key and v_key
		order by p.key, p.id
		limit 1;
		exit when not found or v_started_at > p_now - pgqueue._audit_max_duration();
		v_key := encode(substring(sha256(uuid_send(v_key)) for 16), 'hex')::uuid;
	end loop;
	return v_key;
end
$$;
