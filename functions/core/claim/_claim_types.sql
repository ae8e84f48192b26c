-- Returns the task types that a claim may take: only p_batch_of if that is set, and otherwise the lease's types (p_task_names, null for
-- all) except those with a batch handler (p_batch_names). Raises an error if p_batch_of or p_batch_wait is invalid.
create or replace function pgqueue._claim_types(p_task_names text[], p_batch_names text[], p_batch_of text, p_batch_wait interval)
returns text[]
language plpgsql
stable
as $$
begin
	if p_batch_of is null and p_batch_wait is not null then
		raise exception using errcode = '22023', message = 'batch_wait needs batch_of';
	elsif p_batch_of is null and p_batch_names is null then
		return p_task_names;
	elsif p_batch_of is null then
		return array(select n from unnest(p_task_names) with ordinality u (n, ordinal) where n <> all (p_batch_names) order by ordinal);
	elsif (p_batch_of = any (p_batch_names)) is not true then
		raise exception using errcode = '22023',
			message = format('batch_of is %s, it must be one of the lease''s batch_names', pgqueue._excerpt(to_jsonb(p_batch_of)));
	elsif p_batch_wait not between interval '0' and interval '1 day' then
		raise exception using errcode = '22023', message = format('batch_wait is %s, it must be from 0 to 1 day', p_batch_wait);
	end if;
	if strpos(p_task_names[cardinality(p_task_names)], E'\t') > 0 then -- keep the lease's capabilities, which come last
		return p_batch_of || array(select n from unnest(p_task_names) n where strpos(n, E'\t') > 0 order by n);
	end if;
	return array[p_batch_of];
end
$$;
