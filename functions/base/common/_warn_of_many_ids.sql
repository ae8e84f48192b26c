-- Warns if the argument p_name, whose value is p_ids, has more elements than the largest batch. An error would break programs written for
-- schema 35, where these arguments had no limit.
create or replace function pgqueue._warn_of_many_ids(p_name text, p_ids uuid[])
returns void
language plpgsql
immutable
parallel safe
as $$
begin
	if cardinality(p_ids) > 250000 then
		raise warning 'pgqueue: % has % tasks, which can take minutes. Pass at most 250000 in one call', p_name, cardinality(p_ids);
	end if;
end
$$;
