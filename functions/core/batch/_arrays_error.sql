-- Validates the arguments of enqueue_arrays. Returns the error message, or null if they are valid. p_items: the length of task_names.
-- p_names, p_lengths: the names of the other array arguments, and their lengths. A length is null for an omitted argument, and -1 for one
-- that should be a JSON array and is not.
create or replace function pgqueue._arrays_error(p_namespace text, p_items integer, p_names text[], p_lengths integer[])
returns text
language plpgsql
stable
parallel safe
as $$
begin
	-- Return early for ordinary valid arguments, so that PL/pgSQL need not compile the large expression below.
	if p_items <= 250000 and (p_items = all (p_lengths)) is not false
			and octet_length(p_namespace) <@ int4range '[1,48]' and p_namespace !~ E'[\u0001-\u001f\u007f-\u009f]' then
		return null;
	end if;
	return coalesce(pgqueue._name_error('namespace', p_namespace, 48), case when p_items is null then 'task_names is required' end,
		pgqueue._batch_size_error('items', p_items), (
		select case when l.length = -1 then format('%s must be a JSON array', l.name)
			else format('%s has %s elements, task_names has %s: they must agree', l.name, l.length, p_items) end
		from unnest(p_names, p_lengths) l (name, length)
		where l.length <> p_items
		order by length(l.name), l.name collate "C"
		limit 1));
end
$$;
