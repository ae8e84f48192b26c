-- Part of _resolve. During a rollout, a request may come from the previous release. For each key whose declaration rejects the request,
-- this returns the type with that release's template or selector instead, if that accepts it. See _former_keys.
create or replace function pgqueue._type_for_request(p_type pgqueue.task_type, p_request pgqueue._request)
returns pgqueue.task_type
language plpgsql
stable
as $$
declare
	r alias for p_request;
	y alias for p_type;
	v_former jsonb := y.former_keys -> 'active_key' -> 0;
begin
	if y.active_required and v_former ? 'release' then
		if not pgqueue._accepts_key('active_key', y.active_key_template, y.active_selector, r.payload, r.active_key)
				and pgqueue._accepts_key('active_key', v_former ->> 'template', (v_former ->> 'selector')::jsonpath, r.payload,
					r.active_key) then
			y.active_key_template := v_former ->> 'template';
			y.active_selector := (v_former ->> 'selector')::jsonpath;
			y.former_keys := y.former_keys #- '{since,active_key}';
		end if;
	end if;
	v_former := y.former_keys -> 'window_key' -> 0;
	if y.window_required and v_former ? 'release' then
		if not pgqueue._accepts_key('window_key', y.window_key_template, y.window_selector, r.payload, r.window_key)
				and pgqueue._accepts_key('window_key', v_former ->> 'template', (v_former ->> 'selector')::jsonpath, r.payload,
					r.window_key) then
			y.window_key_template := v_former ->> 'template';
			y.window_selector := (v_former ->> 'selector')::jsonpath;
			y.former_keys := y.former_keys #- '{since,window_key}';
		end if;
	end if;
	return y;
end
$$;
