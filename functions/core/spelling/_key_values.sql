-- Tells which values a stored key stands for, by returning their escaped spelling. p_payload: that of the key's task, or null if it has
-- been deleted. p_taken_at: when the key was taken.
--
-- Returns null for a key that no template has built and whose payload does not tell. It stands for all values that have its text.
-- The same goes for a number that a selector has taken, which stands for all its spellings. A string of digits stands only for itself.
create or replace function pgqueue._key_values(p_type pgqueue.task_type, p_what text, p_key text, p_payload jsonb, p_taken_at timestamptz)
returns text
language plpgsql
stable
as $$
declare
	v_template constant text := case when p_what = 'active_key' then p_type.active_key_template else p_type.window_key_template end;
	v_since constant timestamptz := (p_type.former_keys -> 'since' ->> p_what)::timestamptz;
begin
	if {{ template "selector of key" }} is not null and p_key ~ {{ template "number" }} then
		return case when not coalesce(
			jsonb_typeof(jsonb_path_query_first(p_payload, {{ template "selector of key" }}, silent => true)) = 'number',
			p_key like '%.%0') then p_key end;
	end if;
	return coalesce((pgqueue._payload_spellings(p_type, p_what, p_key, p_payload))[1],
		case when v_template is not null and (p_taken_at < v_since) is not true then p_key end);
end
$$;
