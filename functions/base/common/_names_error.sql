-- Validates a list of queue names or task names. Returns the error message, or null if the list is valid. p_what labels the list in the
-- message.
create or replace function pgqueue._names_error(p_what text, p_values text[])
returns text
language sql
stable
parallel safe
as $$
select case
	when cardinality(p_values) not between 1 and 1000 or array_ndims(p_values) > 1 then
		format('%s has %s names in %s dimensions, it must have 1 to 1000 in one', p_what, cardinality(p_values),
			coalesce(array_ndims(p_values), 0))
	else (
		select pgqueue._name_error('an element of ' || p_what, v, 200)
		from unnest(p_values) v
		where pgqueue._name_error('an element of ' || p_what, v, 200) is not null
		limit 1
	)
end
$$;
