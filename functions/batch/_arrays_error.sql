-- What is wrong with the arrays of enqueue_arrays; null when nothing is. p_lengths: the length of each array by its name, -1 for what should be a
-- JSON array and is not.
create or replace function pgqueue._arrays_error(p_items integer, p_lengths jsonb)
returns text
language plpgsql
stable
parallel safe
as $$
begin
	return case when p_items is null then 'task_names is required' else coalesce(pgqueue._batch_size_error('items', p_items), (
		select case when l.length = '-1' then format('%s must be a JSON array', l.name)
			else format('%s has %s elements, task_names has %s: they must agree', l.name, l.length, p_items) end
		from jsonb_each_text(p_lengths) l (name, length)
		where l.length <> p_items::text
		limit 1)) end;
end
$$;
