-- Returns the IDs for the p_count tasks of a batch. They share their first 12 bytes, and the last 4 bytes are a counter. Tasks that are due
-- at the same time are claimed in ID order, and therefore in the order of the batch.
--
-- The counter starts at a random value, because the CLI abbreviates an ID to its last 4 bytes. If the counter always started at 0, tasks of
-- different batches would have the same abbreviated IDs. The start value has 30 bits, so that the counter cannot overflow.
create or replace function pgqueue._batch_ids(p_count integer)
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_base constant uuid := pgqueue._new_id(pgqueue._now());
	v_prefix constant bytea := substring(uuid_send(v_base) for 12);
	v_start constant integer := ('x' || right(v_base::text, 8))::bit(30)::integer;
	v_ids uuid[];
begin
	for i in v_start + 1 .. v_start + p_count loop
		v_ids := array_append(v_ids, encode(v_prefix || int4send(i), 'hex')::uuid);
	end loop;
	return v_ids;
end
$$;
