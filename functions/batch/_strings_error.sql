-- Validates an element of the resource_keys of enqueue_arrays. Returns an error receipt, or null if it is an array of strings.
create or replace function pgqueue._strings_error(p_value jsonb)
returns pgqueue.receipt
language plpgsql
stable strict
parallel safe
as $$
begin
	if jsonb_typeof(p_value) not in ('array', 'null') or p_value @? '$[*] ? (@.type() != "string" && @.type() != "null")' then
		return pgqueue._error_receipt('22023', format('resource_keys is %s, it must be an array of strings', pgqueue._excerpt(p_value)));
	end if;
	return null;
end
$$;
