-- _declared_key for a template, such as order:{$.shop}:{$.id}. Each path is replaced by the string, number or boolean that it selects.
--
-- The values ("a:b", "c") and ("a", "b:c") must not give one key. So in each value but the last, a backslash is put before any backslash,
-- and before the character that follows the path in the template. `plain` is the key without those backslashes, as a producer would format
-- it, and p_given may be either (see core/spelling/README.md). All results are null if p_template is.
create or replace function pgqueue._template_key(
	p_task_name text, p_what text, p_template text, p_payload jsonb, p_given text,
	out key text, out refusal pgqueue.receipt, out plain text)
returns record
language plpgsql
stable
as $$
declare
	v_parts constant text[] := {{ template "parts of template" }};
	v_found jsonb;
	v_value text;
	v_values text;
	v_text text;
begin
	for i in 2 .. coalesce(cardinality(v_parts), 0) by 2 loop
		v_found := jsonb_path_query_array(p_payload, v_parts[i]::jsonpath, silent => true);
		if (jsonb_array_length(v_found) = 1 and jsonb_typeof(v_found -> 0) = any ('{string,number,boolean}')) is not true then
			key := null;
			refusal := pgqueue._selection_error(p_task_name, p_what, v_parts[i],
				case when v_found not in ('[]', '[null]') then 'in a template, it must select one string, number or boolean' end);
			return;
		end if;
		v_value := v_found ->> 0;
		if v_value like '%.%0' then -- clients drop a number's trailing zeros when they encode the payload again
			v_value := case when jsonb_typeof(v_found -> 0) = 'number' then trim_scale(v_value::numeric)::text else v_value end;
		end if;
		v_values := concat(v_values, v_value);
		v_text := v_parts[i + 1];
		plain := coalesce(plain, v_parts[1]) || v_value || v_text;
		if v_parts[i + 2] is not null then
			v_value := pgqueue._escape_value(v_value, left(v_text, 1));
		end if;
		key := coalesce(key, v_parts[1]) || v_value || v_text;
	end loop;
	if v_values = '' then
		key := null;
		refusal := pgqueue._selection_error(p_task_name, p_what, p_template, 'at least one of its values must not be empty');
	elsif p_given not in (key, plain) then
		refusal := pgqueue._mismatch_error(p_task_name, p_what, p_given, key);
	end if;
end
$$;
