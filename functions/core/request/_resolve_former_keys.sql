-- _resolve_keys for a type whose former templates affect enqueues (see _former_keys).
create or replace function pgqueue._resolve_former_keys(p_namespace text, p_request pgqueue._request, p_type pgqueue.task_type,
	p_given_on_duplicate text)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	y alias for p_type;
	r pgqueue._request := pgqueue._resolve_keys(p_namespace, p_request, y, p_given_on_duplicate);
begin
	if (r.refusal).error_code is not null then
		y := pgqueue._type_for_request(y, p_request);
		r := pgqueue._resolve_keys(p_namespace, p_request, y, p_given_on_duplicate);
	end if;
	if y.former_keys ? 'escapes' then
		if r.own_spellings is null and (pgqueue._may_have_escapes(y.former_keys #> '{escapes,active_key}', r.active_key)
				or pgqueue._may_have_escapes(y.former_keys #> '{escapes,window_key}', r.window_key)) then
			r := pgqueue._respell_keys(p_namespace, r, y);
		end if;
	end if;
	return r;
end
$$;
