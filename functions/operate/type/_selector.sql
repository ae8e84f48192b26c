-- Parses p_selector as a JSON path. Raises an error if it is not valid, or could select no value from any payload.
-- p_what: the name of the argument that p_selector came from, for the error message.
create or replace function pgqueue._selector(p_what text, p_selector text)
returns jsonpath
language plpgsql
stable
as $$
declare
	v_path jsonpath;
begin
	begin
		v_path := p_selector::jsonpath;
	exception when syntax_error or data_exception then
		raise exception using errcode = '22023',
			message = format('%s %s is not a valid SQL/JSON path: %s', p_what, pgqueue._excerpt(to_jsonb(p_selector)), left(sqlerrm, 300));
	end;
	-- With each quoted name or string reduced to a quote, a variable appears as $".
	if regexp_replace(v_path::text, E'"(\\\\.|[^"\\\\])*"', '"', 'g') ~ '[$]"|^(strict )?null$' then
		raise exception using errcode = '22023',
			message = format('%s has the path %s, which must read the payload, as $.id does, and use no variable', p_what,
				pgqueue._excerpt(to_jsonb(p_selector)));
	end if;
	return v_path;
end
$$;
