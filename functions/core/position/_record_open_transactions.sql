-- Records in p_position (see "Positions" in README.md) which transactions are in progress, and returns the updated position. The tasks of
-- those transactions are not visible yet, so a later claim must search for them. Call this function before reading the tasks, so that a
-- transaction that commits in between is not missed.
--
-- It sets these fields:
--   - open_xids: the IDs of the transactions in progress.
--   - open_since: for each of them, the earliest time at which it may have written a task.
--   - searched_from: the earliest open_since of the previously recorded transactions that have now ended, or null if none has ended.
--   - valid_at: p_now.
create or replace function pgqueue._record_open_transactions(p_namespace text, p_position pgqueue.claim_position, p_now timestamptz)
returns pgqueue.claim_position
language plpgsql
stable
as $$
declare
	p alias for p_position;
	v_snapshot pg_snapshot;
	v_own_xid bigint;
begin
	-- The query names a table only so that Citus runs it on the node that has the namespace's tasks. No row is expected to match, so
	-- count(*) is 0 and does not change the transaction ID. It is there because a query with an aggregate returns one row even if no row
	-- matches.
	select pg_current_snapshot(), count(*) + pg_current_xact_id_if_assigned()::text::bigint into v_snapshot, v_own_xid
	from pgqueue.claim_position o
	where o.namespace = p_namespace and o.key = 0;
	-- A snapshot's list of transactions in progress omits those whose IDs are at or above its xmax. The IDs from xmax to just below this
	-- transaction's own ID have already been assigned, so treat up to 1000 of them as in progress too.
	select array_agg(n.xid) filter (where n.xid is not null),
		array_agg(coalesce(o.since, p.valid_at, 'epoch')) filter (where n.xid is not null), min(o.since) filter (where n.xid is null)
	into p.open_xids, p.open_since, p.searched_from
	from (
		select pg_snapshot_xip(v_snapshot)::text::bigint
		union all
		(select generate_series(pg_snapshot_xmax(v_snapshot)::text::bigint, v_own_xid - 1) limit 1000)
	) n (xid)
	full join unnest(p.open_xids, p.open_since) o (xid, since) on o.xid = n.xid;
	p.valid_at := p_now;
	return p;
end
$$;
