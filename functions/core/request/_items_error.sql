-- Validates the items of enqueue_many. Returns an error message for the first field that is unknown or has the wrong JSON type, or null.
create or replace function pgqueue._items_error(p_items jsonb)
returns text
language plpgsql
stable
parallel safe
as $$
declare
	v_types constant jsonb := jsonb '{ {{- template "item members" }},
		"unique": "boolean", "after": "array of numbers", "needs_success": "boolean", "origin": "object"}';
	v_wrong record;
begin
	if jsonb_typeof(p_items) is distinct from 'array' then
		return format('items must be a JSON array of objects, it is %s', coalesce(jsonb_typeof(p_items), 'NULL'));
	end if;
	select e.ordinal, m.key, m.value, v_types ->> m.key as type into v_wrong
	from jsonb_array_elements(p_items) with ordinality e (item, ordinal)
	-- An item that is not an object is replaced by one with the unknown field "", so that this query reports it too.
	cross join lateral jsonb_each(case when jsonb_typeof(e.item) = 'object' then e.item else '{"": 0}' end) m
	where case jsonb_typeof(m.value)
			when 'null' then v_types ? m.key
			when 'number' then v_types ->> m.key = 'value'
				or v_types ->> m.key = 'number' and scale(m.value::numeric) = 0 and abs(m.value::numeric) < 1e9
			when 'array' then v_types ->> m.key = 'value'
				or v_types ->> m.key = 'array of numbers' and not m.value @? '$[*] ? (@.type() != "number")'
				or v_types ->> m.key = 'array of strings' and not m.value @? '$[*] ? (@.type() != "string" && @.type() != "null")'
			else v_types ->> m.key in ('value', jsonb_typeof(m.value))
		end is not true
	order by e.ordinal, m.key
	limit 1;
	return case
		when v_wrong.ordinal is null then null
		when v_wrong.key = '' and jsonb_typeof(p_items -> (v_wrong.ordinal - 1)::integer) <> 'object' then
			format('item %s is not an object', v_wrong.ordinal)
		when v_wrong.type is null then format('item %s has an unknown field %s', v_wrong.ordinal, pgqueue._excerpt(to_jsonb(v_wrong.key)))
		when v_wrong.type = 'number' then
			format('item %s: %s is %s, it must be a whole number', v_wrong.ordinal, v_wrong.key, pgqueue._excerpt(v_wrong.value))
		else format('item %s: %s is %s, it must be a JSON %s', v_wrong.ordinal, v_wrong.key, pgqueue._excerpt(v_wrong.value), v_wrong.type)
	end;
end
$$;
