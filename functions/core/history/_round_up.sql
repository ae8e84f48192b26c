-- Rounds a time up to a multiple of p_seconds.
create or replace function pgqueue._round_up(p_time timestamptz, p_seconds integer)
returns timestamptz
language sql
stable
as $$ select date_bin(p_seconds * interval '1 second', p_time + (p_seconds * interval '1 second' - interval '1 microsecond'), 'epoch') $$;
