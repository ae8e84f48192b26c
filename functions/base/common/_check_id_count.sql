-- Raises an error if the argument p_name, whose value is p_ids, has more than p_limit elements.
create or replace function pgqueue._check_id_count(p_name text, p_ids uuid[], p_limit integer)
returns void
language plpgsql
stable
parallel safe
as $$
begin
	if cardinality(p_ids) > p_limit then
		raise exception using errcode = '22023', message = format('%s has %s tasks, the limit is %s', p_name, cardinality(p_ids), p_limit);
	end if;
end
$$;
