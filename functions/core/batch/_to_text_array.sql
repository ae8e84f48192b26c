-- Converts a JSON array whose elements are strings or nulls to text[]. Returns null for any other value.
create or replace function pgqueue._to_text_array(p_value jsonb)
returns text[]
language plpgsql
stable strict
parallel safe
as $$
begin
	if jsonb_typeof(p_value) = 'array' and pgqueue._resource_keys_error(p_value) is null then
		return array(select jsonb_array_elements_text(p_value));
	end if;
	return null;
end
$$;
