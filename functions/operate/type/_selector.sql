-- Parses p_selector as a JSON path, and raises an error if it is not valid.
-- p_what: the name of the argument that p_selector came from, for the error message.
create or replace function pgqueue._selector(p_what text, p_selector text)
returns jsonpath
language plpgsql
stable
as $$
begin
	return p_selector::jsonpath;
exception when syntax_error or data_exception then
	raise exception using errcode = '22023',
		message = format('%s %s is not a valid SQL/JSON path: %s', p_what, to_jsonb(p_selector), sqlerrm);
end
$$;
