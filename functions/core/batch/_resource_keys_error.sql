-- Validates one request's resource keys, given as an element of the argument resource_keys of enqueue_arrays. Returns null if p_value is
-- null (SQL or JSON) or an array of strings and nulls, and otherwise an error receipt.
create or replace function pgqueue._resource_keys_error(p_value jsonb)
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
