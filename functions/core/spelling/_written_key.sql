-- If one of p_templates (see _template_keys) takes p_key from a number that has trailing zeros in p_payload, returns the key with those
-- zeros. Otherwise it returns p_key.
create or replace function pgqueue._written_key(p_templates text[], p_key text, p_payload jsonb)
returns text
language plpgsql
immutable
parallel safe
as $$
declare
	v_template text;
	v_written text;
begin
	foreach v_template in array coalesce(array_remove(p_templates, null), '{}') loop
		v_written := (pgqueue._template_keys(v_template, p_payload, true))[
			array_position(pgqueue._template_keys(v_template, p_payload), p_key)];
		if v_written <> p_key then
			return v_written;
		end if;
	end loop;
	return p_key;
end
$$;
