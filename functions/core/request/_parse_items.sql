-- Converts the JSON items of enqueue_many to requests. The caller must already have checked them with _items_error. p_more is a JSON object
-- whose fields are added to every item.
create or replace function pgqueue._parse_items(p_items jsonb, p_more jsonb)
returns pgqueue._request[]
language plpgsql
stable
as $$
begin
	return array(
		select jsonb_populate_record(null::pgqueue._request, i.item || p_more || jsonb_build_object('ordinal', i.ordinal))
		from jsonb_array_elements(p_items) with ordinality i (item, ordinal));
exception when data_exception then
	-- A time or interval is invalid. Parse the items one by one, so that only the invalid ones are rejected.
	return array(
		select pgqueue._parse_item(i.item || p_more, i.ordinal::integer)
		from jsonb_array_elements(p_items) with ordinality i (item, ordinal));
end
$$;
