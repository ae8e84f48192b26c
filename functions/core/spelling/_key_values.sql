-- Tells which values a stored key stands for, by returning their escaped spelling. p_payload: that of the key's task, or null if it has
-- been deleted. p_taken_at: when the key was taken.
--
-- Returns null for a key that no template has built and whose payload does not tell. It stands for all values that have its text.
create or replace function pgqueue._key_values(p_type pgqueue.task_type, p_what text, p_key text, p_payload jsonb, p_taken_at timestamptz)
returns text
language plpgsql
stable
as $$
declare
	v_template constant text := case when p_what = 'active_key' then p_type.active_key_template else p_type.window_key_template end;
	v_since constant timestamptz := (p_type.former_keys -> 'since' ->> p_what)::timestamptz;
begin
	return coalesce((pgqueue._payload_spellings(p_type, p_what, p_key, p_payload))[1],
		case when v_template is not null and (p_taken_at < v_since) is not true then p_key end);
end
$$;
