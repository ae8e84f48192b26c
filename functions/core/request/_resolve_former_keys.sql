-- _resolve_keys for a type whose former templates affect enqueues (see _former_keys). If one of them gives the request a key, the
-- request gets a warning (see _add_warning).
create or replace function pgqueue._resolve_former_keys(p_namespace text, p_request pgqueue._request, p_type pgqueue.task_type,
	p_given_on_duplicate text)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	y pgqueue.task_type := p_type;
	v_warning text;
	r pgqueue._request := pgqueue._resolve_keys(p_namespace, p_request, y, p_given_on_duplicate);
begin
	if (r.refusal).error_code is not null then
		y := pgqueue._type_for_request(y, p_request);
		r := pgqueue._resolve_keys(p_namespace, p_request, y, p_given_on_duplicate);
		if (r.refusal).error_code is null then
			select format('a request for %s does not fit %s. Unless it comes from another release, '
				'correct the declaration or the request', to_jsonb(y.name),
				string_agg(format('%s, and got its %s from the former %s', coalesce('the declared ' || k.declared, 'its declaration'),
					k.what, k.used), ', nor ' order by k.what))
			into v_warning
			from (
				values ('active_key', coalesce(p_type.active_key_template, p_type.active_selector::text),
						coalesce(y.active_key_template, y.active_selector::text)),
					('window_key', coalesce(p_type.window_key_template, p_type.window_selector::text),
						coalesce(y.window_key_template, y.window_selector::text))
			) k (what, declared, used)
			where k.used is distinct from k.declared;
			r := pgqueue._add_warning(r, v_warning);
		end if;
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
