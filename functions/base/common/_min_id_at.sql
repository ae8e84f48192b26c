-- The smallest ID that a task created at or after p_time can have. An ID starts with 48 bits of milliseconds since 1970 (see _new_id).
create or replace function pgqueue._min_id_at(p_time timestamptz)
returns uuid
language sql
stable
parallel safe
as $$
select (encode(substring(int8send((date_part('epoch', greatest('epoch', least(p_time, '9999-01-01'))) * 1000)::bigint) from 3), 'hex')
	|| repeat('0', 20))::uuid
$$;
