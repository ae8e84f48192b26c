-- A quick check of a request's resource keys. If it fails, _argument_error applies the exact rules and finds the message.
create or replace function pgqueue._valid_resource_keys(p_keys text[])
returns boolean
language plpgsql
immutable
parallel safe
as $$
declare
	v_key text;
begin
	foreach v_key in array p_keys loop
		if (octet_length(v_key) <= 512 and v_key !~ E'^$|[*\u0001-\u001f\u007f-\u009f]' and cardinality(p_keys) <= 16
				and array_ndims(p_keys) = 1) is not true then
			return false;
		end if;
	end loop;
	return true;
end
$$;
