-- Part of _resolve. Returns the type with the templates or selectors that apply to the request (see _accepted_former_key).
create or replace function pgqueue._type_for_request(p_type pgqueue.task_type, p_request pgqueue._request)
returns pgqueue.task_type
language plpgsql
stable
as $$
declare
	r alias for p_request;
	y alias for p_type;
	v_former jsonb;
begin
	if y.active_required then
		v_former := pgqueue._accepted_former_key('active_key', y.active_key_template, y.active_selector, y.former_keys, r.payload,
			r.active_key);
		if v_former is not null then
			y.active_key_template := v_former ->> 'template';
			y.active_selector := (v_former ->> 'selector')::jsonpath;
			y.former_keys := y.former_keys #- '{since,active_key}';
		end if;
	end if;
	if y.window_required then
		v_former := pgqueue._accepted_former_key('window_key', y.window_key_template, y.window_selector, y.former_keys, r.payload,
			r.window_key);
		if v_former is not null then
			y.window_key_template := v_former ->> 'template';
			y.window_selector := (v_former ->> 'selector')::jsonpath;
			y.former_keys := y.former_keys #- '{since,window_key}';
		end if;
	end if;
	return y;
end
$$;
