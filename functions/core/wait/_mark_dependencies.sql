-- Validates the "after" references in the items of enqueue_many, and returns the items with these request fields added:
-- - "awaits", for an item that waits for other items. Its value is 'end' if the item's needs_success is false, and otherwise 'success'.
-- - "grouped": true, for an item that another item waits for.
-- A reference to anything but an earlier item raises an error, which rules out cycles.
create or replace function pgqueue._mark_dependencies(p_items jsonb)
returns jsonb
language plpgsql
stable
parallel safe
as $$
declare
	-- Count with jsonb_path_query_array, because the time of jsonb_path_query is quadratic in the number of results.
	v_named constant jsonb := jsonb_path_query_array(p_items, '$[*].after[*] ? (@ != null)');
	v_error constant text := pgqueue._batch_size_error('references in after', jsonb_array_length(v_named));
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	perform pgqueue._raise(pgqueue._error_receipt('22023',
		format('item %s: after has %s, it must name earlier items by their numbers, from 1 to %s', i.ordinal, a, i.ordinal - 1)))
	from jsonb_array_elements(p_items) with ordinality i (item, ordinal)
	cross join lateral jsonb_array_elements(nullif(i.item -> 'after', 'null')) a
	where case when jsonb_typeof(a) = 'number' then a::numeric % 1 <> 0 or a::numeric not between 1 and i.ordinal - 1 else true end;
	return (
		with named as materialized (
			select distinct a::bigint as ordinal from jsonb_array_elements(v_named) a
		)
		select jsonb_agg(i.item
			|| case when i.item -> 'after' not in ('null', '[]')
				then jsonb_build_object('awaits', case when i.item -> 'needs_success' = 'false' then 'end' else 'success' end)
				else '{}' end
			|| case when i.ordinal in (select n.ordinal from named n) then jsonb '{"grouped": true}' else '{}' end
			order by i.ordinal)
		from jsonb_array_elements(p_items) with ordinality i (item, ordinal));
end
$$;
