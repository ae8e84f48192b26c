-- Whether a template, or else a selector, gives the request a key: one that it takes from p_payload, and that matches p_given if the caller
-- has passed one. p_what: 'active_key' or 'window_key'.
create or replace function pgqueue._accepts_key(p_what text, p_template text, p_selector jsonpath, p_payload jsonb, p_given text)
returns boolean
language plpgsql
stable
as $$
begin
	if p_template is not null then
		return (pgqueue._template_key('', p_what, p_template, p_payload, p_given)).refusal.error_code is null;
	elsif p_what = 'active_key' and p_selector::text = '$' then
		return (p_given !~ '^[0-9a-f]{64}$') is not true; -- see _derived_key
	end if;
	return (pgqueue._declared_key('', p_what, p_selector, p_payload, p_given)).refusal.error_code is null;
end
$$;
