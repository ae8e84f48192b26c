-- The current time. No other function may read a clock, so that tests can control time by replacing this one.
create or replace function pgqueue._now()
returns timestamptz
language sql
volatile
parallel safe
as $$ select clock_timestamp() $$;
