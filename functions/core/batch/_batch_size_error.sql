-- Returns the error message if p_count exceeds 250,000, the maximum size of a batch, or else null. p_what names what was counted, such as
-- 'items'.
create or replace function pgqueue._batch_size_error(p_what text, p_count bigint)
returns text
language sql
stable
parallel safe
as $$
select case when p_count > 250000
	then format('the batch has %s %s, at most 250000 are allowed: split it into several calls', p_count, p_what) end
$$;
