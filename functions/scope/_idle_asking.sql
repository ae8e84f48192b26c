-- Builds the p_asking argument of _rooms for a caller that only reads the keys' state and starts no task.
create or replace function pgqueue._idle_asking(p_keys text[])
returns pgqueue._asking[]
language plpgsql
immutable
parallel safe
as $$
begin
	return array(select row(k, '{}')::pgqueue._asking from unnest(p_keys) k);
end
$$;
