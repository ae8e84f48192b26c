-- During a rollout, a request may come from another release than the one in force. If the declared template or selector of a key rejects
-- the request, this returns the first former one that is still accepted and does not (see _former_keys). Otherwise it returns null.
-- p_what: 'active_key' or 'window_key'. p_given: the key that the caller passed, if any.
create or replace function pgqueue._accepted_former_key(
	p_what text, p_template text, p_selector jsonpath, p_former_keys jsonb, p_payload jsonb, p_given text)
returns jsonb
language plpgsql
stable
as $$
declare
	v_accepted constant jsonb := jsonb_path_query_array(p_former_keys -> p_what, '$[*] ? (@.accepted == true)');
begin
	if (v_accepted <> '[]') is not true or pgqueue._accepts_key(p_what, p_template, p_selector, p_payload, p_given) then
		return null;
	end if;
	for i in 0 .. jsonb_array_length(v_accepted) - 1 loop
		if pgqueue._accepts_key(p_what, v_accepted -> i ->> 'template', (v_accepted -> i ->> 'selector')::jsonpath, p_payload, p_given) then
			return v_accepted -> i;
		end if;
	end loop;
	return null;
end
$$;
