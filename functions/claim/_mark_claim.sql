-- Tries to take an advisory lock that marks p_xid, the current (sub)transaction, as a claim. Returns whether it got the lock, which
-- lasts until the transaction ends. Concurrent SKIP LOCKED queries test for that lock (see _is_latest_version). The lock must be taken on
-- the Citus node that has the task rows, so _start_tasks calls this function in a RETURNING clause, and _adapt_functions declares it
-- immutable.
create or replace function pgqueue._mark_claim(p_xid xid)
returns boolean
language sql
volatile
as $$ select pg_try_advisory_xact_lock(pgqueue._claim_mark(p_xid)) $$;
