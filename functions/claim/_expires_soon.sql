-- Whether a task expires within 5 seconds of its claim, and so could expire while it waits in a worker's prefetch buffer. Workers do not
-- know a task's expiry, but they start or hand back every prefetched task in much less than 5 seconds.
create or replace function pgqueue._expires_soon(p_expires_at timestamptz, p_claimed_at timestamptz)
returns boolean
language sql
immutable
parallel safe
as $$ select p_expires_at - p_claimed_at < interval '5 seconds' $$;
