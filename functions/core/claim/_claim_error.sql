-- Returns the error message for the first of these arguments of pgqueue.claim that is out of range, or null if all are valid.
create or replace function pgqueue._claim_error(p_max_tasks integer, p_prefetch integer, p_prefetch_bytes bigint)
returns text
language sql
stable
as $$
select case
	when p_max_tasks not between 1 and 10000 then format('max_tasks is %s, it must be from 1 to 10000', p_max_tasks)
	when p_prefetch not between 0 and p_max_tasks then
		format('prefetch is %s, it must be from 0 to max_tasks (%s)', p_prefetch, p_max_tasks)
	when p_prefetch_bytes < 0 then format('prefetch_bytes is %s, it must not be negative', p_prefetch_bytes)
end
$$;
