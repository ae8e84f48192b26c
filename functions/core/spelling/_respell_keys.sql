-- Part of _resolve. Returns the request with each of its keys in the spelling that is in use (see _spelling_in_use).
create or replace function pgqueue._respell_keys(p_namespace text, p_request pgqueue._request, p_type pgqueue.task_type)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r alias for p_request;
	v_in_use text[];
begin
	if (r.refusal).error_code is null then
		v_in_use := array[pgqueue._spelling_in_use(p_namespace, r, p_type, 'active_key'),
			pgqueue._spelling_in_use(p_namespace, r, p_type, 'window_key')];
	end if;
	return case when coalesce(v_in_use[1], v_in_use[2]) is null then r else pgqueue._with_spellings(p_namespace, r, v_in_use) end;
end
$$;
