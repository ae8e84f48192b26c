-- Tries to take an advisory lock that marks p_xid, the current transaction or subtransaction, as a claim. Returns whether it got the lock,
-- which lasts until the transaction ends. Concurrent SKIP LOCKED queries test for this lock, in order to skip the rows that an uncommitted
-- claim has updated (see _is_latest_version).
--
-- On Citus, the lock must be taken on the node that stores the task rows. _start_tasks therefore calls this function in the RETURNING
-- clause of its UPDATE, which runs on that node. Citus allows only immutable functions there, so _adapt_functions declares this one
-- immutable.
create or replace function pgqueue._mark_claim(p_xid xid)
returns boolean
language sql
volatile
as $$ select pg_try_advisory_xact_lock(pgqueue._claim_mark(p_xid)) $$;
