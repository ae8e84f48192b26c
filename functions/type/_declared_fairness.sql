-- The fairness key that a type's template gives a payload. It is empty, which no valid key is, unless the path selects exactly one string, number or boolean.
create or replace function pgqueue._declared_fairness(p_template text, p_payload jsonb)
returns text
language plpgsql
immutable
strict
parallel safe
as $$
declare
	v_brace integer := strpos(p_template, '{');
	v_found jsonb;
begin
	if v_brace = 0 then
		return p_template;
	end if;
	v_found := jsonb_path_query_array(p_payload, left(substr(p_template, v_brace + 1), -1)::jsonpath, silent => true);
	return case when jsonb_array_length(v_found) = 1 and jsonb_typeof(v_found -> 0) in ('string', 'number', 'boolean')
		then left(p_template, v_brace - 1) || (v_found ->> 0) else '' end;
end
$$;
