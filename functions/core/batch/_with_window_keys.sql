-- Returns resolved requests with other window keys. A request whose element of p_window_keys is null keeps its own.
create or replace function pgqueue._with_window_keys(p_namespace text, p_requests pgqueue._request[], p_window_keys text[])
returns pgqueue._request[]
language plpgsql
stable
as $$
declare
	r pgqueue._request;
	v_key_names jsonb := jsonb '{}';
begin
	foreach r in array p_requests loop
		continue when p_window_keys[r.ordinal] is null;
		if not v_key_names ? r.task_name then
			v_key_names := v_key_names || jsonb_build_object(r.task_name, pgqueue._key_name(p_namespace, r.task_name));
		end if;
		r.window_key := p_window_keys[r.ordinal];
		r.window_hash := pgqueue._window_key(v_key_names ->> r.task_name, r.window_key);
		r.own_spellings := nullif(array[r.own_spellings[1], null], '{null,null}');
		p_requests[r.ordinal] := r;
	end loop;
	return p_requests;
end
$$;
