-- The error for a batch that is too large; null otherwise. p_what: items, or references in "after".
create or replace function pgqueue._batch_size_error(p_what text, p_count bigint)
returns text
language sql
stable
parallel safe
as $$
select case when p_count > 250000
	then format('the batch has %s %s, at most 250000 are allowed: split it into several calls', p_count, p_what) end
$$;
