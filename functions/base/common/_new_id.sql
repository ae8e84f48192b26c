-- Returns a version 7 UUID for p_time: a random UUID whose first 48 bits are replaced by milliseconds since 1970. Setting bits 52 and 53
-- changes its version field from 4 to 7. The function has no SET clause and reads no table, so that the planner inlines it.
create or replace function pgqueue._new_id(p_time timestamptz)
returns uuid
language sql
volatile
parallel safe
as $$
select encode(
	set_bit(set_bit(
		overlay(uuid_send(gen_random_uuid())
			placing substring(int8send((date_part('epoch', p_time) * 1000)::bigint) from 3)
			from 1),
		52, 1), 53, 1),
	'hex')::uuid
$$;
