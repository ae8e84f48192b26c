-- Returns the spellings of p_key that the type's templates or its selector take from p_payload: the request's own first, and the plain one
-- last. Returns null if none of them gives that key, or if a selector gives it only one spelling.
create or replace function pgqueue._payload_spellings(p_type pgqueue.task_type, p_what text, p_key text, p_payload jsonb)
returns text[]
language plpgsql
stable
as $$
declare
	v_template text;
	v_found record;
	v_escaped text[];
	v_plain text;
	v_selected text[];
begin
	foreach v_template in array pgqueue._key_templates(p_type, p_what) loop
		continue when not starts_with(p_key, pgqueue._key_prefix(v_template));
		v_found := pgqueue._template_key(p_type.name, p_what, v_template, p_payload, null);
		if v_found.key is not null and coalesce(v_found.plain = v_plain, p_key in (v_found.key, v_found.plain)) then
			v_escaped := v_escaped || v_found.key;
			v_plain := v_found.plain;
		end if;
	end loop;
	if v_plain is not null then
		return v_escaped || v_plain;
	elsif p_key ~ {{ template "number" }} then
		v_selected := pgqueue._payload_keys(null, {{ template "selector of key" }}, p_payload);
	end if;
	return case when v_selected[2] is not null and p_key = any (v_selected) then v_selected end;
end
$$;
