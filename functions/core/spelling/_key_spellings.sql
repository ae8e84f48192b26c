{{- /* The selector of the key p_what in the type p_type, and a pattern for a key that a selector may have taken from a number. */ -}}
{{- define "selector of key" }}(case when p_what = 'active_key' then p_type.active_selector else p_type.window_selector end){{ end -}}
{{- define "number" }}'^-?[0-9]+([.][0-9]+)?$'{{ end -}}

-- Returns the texts under which the key that a caller spells p_key may be stored, with p_key first. The others are its escaped spellings,
-- which are longer, and its plain spelling or a selector's number without trailing zeros, which are shorter.
create or replace function pgqueue._key_spellings(p_type pgqueue.task_type, p_what text, p_key text)
returns text[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_keys text[] := array[p_key];
	v_template text;
	v_plain text;
	v_escaped text[];
begin
	foreach v_template in array pgqueue._key_templates(p_type, p_what) loop
		v_plain := case when strpos(p_key, E'\\') > 0 then nullif(pgqueue._unescape_key(v_template, p_key), p_key) end;
		-- A key that is escaped already is hardly ever the plain text of other values, so it does not get a long search.
		v_escaped := pgqueue._escapings(v_template, p_key, case when v_plain is null then 200000 else 100 end);
		if v_escaped is null and v_plain is null then
			raise warning using
				message = format('%s %s has too many separators to look for its escaped spellings', p_what,
					pgqueue._excerpt(to_jsonb(p_key))),
				hint = 'Pass the key with its backslashes, as the task shows it.';
		end if;
		v_keys := v_keys || array_remove(array_remove(array_append(v_escaped, v_plain), null), p_key);
	end loop;
	if {{ template "selector of key" }} is not null and p_key like '%.%0' and p_key ~ {{ template "number" }} then
		v_keys := v_keys || rtrim(rtrim(p_key, '0'), '.');
	end if;
	return v_keys;
end
$$;
