-- Validates the argument p_what, an object with an amount for each resource key. Returns the error message, or null if it is valid or null.
-- p_paths: whether an amount may be a path in braces, as in a task type.
create or replace function pgqueue._costs_error(p_what text, p_costs jsonb, p_paths boolean default false)
returns text
language plpgsql
stable strict
parallel safe
as $$
begin
	if jsonb_typeof(p_costs) <> 'object' then
		return format('%s is %s, it must be a JSON object such as {"llm": 400}', p_what, pgqueue._excerpt(p_costs));
	end if;
	return (
		select format('%s has %s for %s, it must be a whole number from 0 to {{ template "max rate" }}%s', p_what,
			pgqueue._excerpt(c.value), pgqueue._excerpt(to_jsonb(c.key)),
			case when p_paths then ', or a path in braces, as in {$.tokens}' end)
		from jsonb_each(p_costs) c
		where case jsonb_typeof(c.value)
				when 'number' then c.value::numeric between 0 and {{ template "max rate" }} and c.value::numeric = trunc(c.value::numeric)
				when 'string' then p_paths and c.value #>> '{}' ~ E'^\\{.+\\}$'
			end is not true
		order by c.key collate "C"
		limit 1);
end
$$;
