-- Whether a task has expired at p_time, and so may no longer start.
create or replace function pgqueue._past_expiry(p_expires_at timestamptz, p_time timestamptz)
returns boolean
language sql
immutable
parallel safe
as $$ select coalesce(p_expires_at, 'infinity') <= p_time $$;
