-- Raises an error if the argument p_name, whose value is p_ids, has more than p_limit elements. They are task IDs or names.
create or replace function pgqueue._check_id_count(p_name text, p_ids anyarray, p_limit integer)
returns void
language plpgsql
stable
parallel safe
as $$
begin
	if cardinality(p_ids) > p_limit then
		raise exception using errcode = '22023', message = format('%s has %s %s, the limit is %s', p_name, cardinality(p_ids),
			case when pg_typeof(p_ids) = 'uuid[]'::regtype then 'tasks' else 'names' end, p_limit);
	end if;
end
$$;
