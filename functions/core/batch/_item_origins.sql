-- Returns the origin of each item of enqueue_many, with null fields if it has none. Of several items that were made from one exported
-- task, the later ones count as newer.
create or replace function pgqueue._item_origins(p_items jsonb)
returns pgqueue._origin[]
language plpgsql
stable
as $$
begin
	return array(
		select row(o.id, o.latest, o.requested_at + interval '1 microsecond' * (row_number() over same_task - 1),
			o.on_duplicate, o.discarded_at)::pgqueue._origin
		from jsonb_array_elements(p_items) with ordinality i (item, ordinal)
		cross join lateral jsonb_populate_record(null::pgqueue._origin, coalesce(nullif(i.item -> 'origin', 'null'), '{}')) o
		window same_task as (partition by o.id order by i.ordinal)
		order by i.ordinal);
exception when data_exception then
	raise exception using errcode = '22023', message = 'an item''s origin is not as export_tasks returns it: ' || left(sqlerrm, 300);
end
$$;
