-- Builds the p_requests argument of _resource_capacity for a caller that only reads the keys' state and starts no task.
create or replace function pgqueue._no_slot_requests(p_keys text[])
returns pgqueue._slot_request[]
language plpgsql
immutable
parallel safe
as $$
begin
	return array(select row(k, /* tasks */ '{}')::pgqueue._slot_request from unnest(p_keys) k);
end
$$;
