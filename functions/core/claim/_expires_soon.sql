-- Whether a task expires within 5 seconds of being claimed. Such a task must not be prefetched (see _unsafe_to_prefetch): workers do not
-- know a task's expiry, so they could start it from the prefetch buffer after it has expired. Five seconds is enough, because a worker
-- starts or releases every prefetched task much sooner than that.
create or replace function pgqueue._expires_soon(p_expires_at timestamptz, p_claimed_at timestamptz)
returns boolean
language sql
immutable
parallel safe
as $$ select p_expires_at - p_claimed_at < interval '5 seconds' $$;
