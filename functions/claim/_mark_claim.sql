-- Tells concurrent SKIP LOCKED queries that the rows which transaction p_xid holds are claimed; see _is_latest_version.
-- It must run on the node that has the rows, so a claim calls it in RETURNING. _adapt_functions declares it immutable for that.
create or replace function pgqueue._mark_claim(p_xid xid)
returns boolean
language sql
volatile
as $$ select pg_try_advisory_xact_lock(pgqueue._claim_mark(p_xid)) $$;
