-- Takes an advisory lock that tells concurrent SKIP LOCKED queries that transaction p_xid is a claim (see _is_latest_version). It must run
-- on the Citus node that has the rows, so a claim calls it in RETURNING, and _adapt_functions declares it immutable.
create or replace function pgqueue._mark_claim(p_xid xid)
returns boolean
language sql
volatile
as $$ select pg_try_advisory_xact_lock(pgqueue._claim_mark(p_xid)) $$;
