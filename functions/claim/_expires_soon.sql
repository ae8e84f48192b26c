-- Whether a task could expire while it waits inside a worker that has prefetched it. A worker does not know the expiry, and hands such
-- tasks back long before this margin is over.
create or replace function pgqueue._expires_soon(p_expires_at timestamptz, p_claimed_at timestamptz)
returns boolean
language sql
immutable
parallel safe
as $$ select p_expires_at - p_claimed_at < interval '5 seconds' $$;
