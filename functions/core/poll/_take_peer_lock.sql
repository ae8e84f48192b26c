-- Takes a poll's peer lock (see _await_peer_lock) until its transaction ends. Returns false if a peer holds it, and null for a claim that
-- is not a poll.
create or replace function pgqueue._take_peer_lock(p_lock bigint)
returns boolean
language sql
volatile
as $$ select pg_try_advisory_xact_lock(p_lock) $$;
