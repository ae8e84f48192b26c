-- The time in a task's ID, in whole milliseconds (see _new_id).
create or replace function pgqueue._id_time(p_id uuid)
returns timestamptz
language sql
immutable
parallel safe
as $$ select to_timestamp(('x' || encode(substring(uuid_send(p_id) for 6), 'hex'))::bit(48)::bigint / float8 '1000') $$;
