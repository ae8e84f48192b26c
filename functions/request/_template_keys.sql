-- Expands a declared template such as tenant:{$.tenant_id} into keys, one for each value that its path selects from the payload. A value
-- other than a string, number or boolean gives a null element, and a path that selects nothing gives a single null element. A template
-- without a path is itself the only key.
create or replace function pgqueue._template_keys(p_template text, p_payload jsonb)
returns text[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_prefix text := split_part(p_template, '{', 1);
	v_found jsonb;
	v_keys text[];
begin
	if v_prefix = p_template then
		return array[p_template];
	end if;
	v_found := jsonb_path_query_array(coalesce(p_payload, 'null'), left(right(p_template, -1 - length(v_prefix)), -1)::jsonpath,
		silent => true);
	for i in 0 .. greatest(jsonb_array_length(v_found) - 1, 0) loop
		v_keys := v_keys || case when jsonb_typeof(v_found -> i) = any ('{string,number,boolean}') then v_prefix || (v_found ->> i) end;
	end loop;
	return v_keys;
end
$$;
