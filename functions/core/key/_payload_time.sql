{{- /* The call of _payload_time for a task. The argument is its alias. */ -}}
{{- define "payload time" -}}
pgqueue._payload_time({{ . }}.requested_at, {{ . }}.id, {{ . }}.generation, {{ . }}.created_at)
{{- end -}}

-- When a task's payload was requested, which decides between the payloads of one key. Before schema 40, a LATEST request that replaced a
-- payload recorded its time only in the new generation, which is an ID (see _new_id) unless a retry has started over.
create or replace function pgqueue._payload_time(p_requested_at timestamptz, p_id uuid, p_generation uuid, p_created_at timestamptz)
returns timestamptz
language sql
immutable
parallel safe
as $$
select coalesce(p_requested_at,
	case when p_generation <> p_id and get_byte(uuid_send(p_generation), 6) / 16 = 7 then pgqueue._id_time(p_generation) end,
	p_created_at)
$$;
