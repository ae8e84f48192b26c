-- Whether a former template could have stored p_key with escapes: it has more separators and backslashes than that template's own text.
-- p_escapes: the key's member of `escapes` in task_type.former_keys.
create or replace function pgqueue._may_have_escapes(p_escapes jsonb, p_key text)
returns boolean
language plpgsql
immutable strict
parallel safe
as $$
begin
	return length(p_key) - length(translate(p_key, p_escapes ->> 'characters', '')) > (p_escapes -> 'count')::integer;
end
$$;
