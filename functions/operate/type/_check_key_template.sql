-- Raises an error unless p_template is null or valid for _template_key.
-- p_key: 'active_key' or 'window_key'. p_selector: the selector that the same call declares for that key.
create or replace function pgqueue._check_key_template(p_key text, p_template text, p_selector jsonpath)
returns void
language plpgsql
stable
as $$
declare
	v_what constant text := p_key || '_template';
	v_shape constant text := regexp_replace(p_template, '[{][^{}]+[}]', '{}', 'g');
	v_error_receipt constant pgqueue.receipt := pgqueue._key_error(v_what, v_shape);
	v_rule text;
	v_path text;
begin
	if p_template is null then
		return;
	elsif p_selector is not null then
		v_rule := format('it cannot be combined with %s_selector', p_key);
	elsif p_template !~ '^([^{}]*[{][^{}]+[}])+[^{}]*$' or v_shape ~ '[$][.]' then
		-- A path without braces would be constant text, so tasks that differ in that field would be dropped as duplicates.
		v_rule := 'it must have one or more paths, each in braces, as in order:{$.shop}:{$.id}';
	elsif v_shape ~ E'[}](\\\\[^{]*)?[{]' then
		v_rule := 'its paths must be separated by text that does not start with a backslash';
	else
		for v_path in select m[1] from regexp_matches(p_template, '[{]([^{}]+)[}]', 'g') m loop
			-- A $ in a quoted name or string does not count.
			if regexp_replace(pgqueue._selector(v_what, v_path)::text, E'"(\\\\.|[^"\\\\])*"', '', 'g') !~ '[$]' then
				v_rule := 'each path must read the payload, as $.id does';
			end if;
		end loop;
	end if;
	if v_rule is not null then
		raise exception using errcode = '22023', message = format('%s is %s, %s', v_what, pgqueue._excerpt(to_jsonb(p_template)), v_rule);
	elsif v_error_receipt.error_code is not null then
		perform pgqueue._raise(v_error_receipt);
	end if;
end
$$;
