-- Part of _resolve. Returns the request with each of its keys in the spelling that is in use (see _spelling_in_use). If that changes one,
-- own_spellings has those that the request had.
create or replace function pgqueue._respell_keys(p_namespace text, p_request pgqueue._request, p_type pgqueue.task_type)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r alias for p_request;
	v_own constant text[] := array[r.active_key, r.window_key];
	v_in_use constant text[] := array[pgqueue._spelling_in_use(p_namespace, r, p_type, 'active_key'),
		pgqueue._spelling_in_use(p_namespace, r, p_type, 'window_key')];
begin
	if coalesce(v_in_use[1], v_in_use[2]) is not null then
		r := pgqueue._with_spellings(p_namespace, r, v_in_use);
		r.own_spellings := v_own;
	end if;
	return r;
end
$$;
