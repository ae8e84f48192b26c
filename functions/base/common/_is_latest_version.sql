-- Returns whether the row version at p_ctid in p_table is still the latest. This is the slow path of _lockable. The result is false if a
-- newer version has been committed, or if the transaction in the row's xmax (p_xmax) is an uncommitted claim (see _mark_claim).
--
-- At REPEATABLE READ and SERIALIZABLE, the result is always true. The check is only needed to keep a query from locking a newer version of
-- the row, and at those levels PostgreSQL raises an error rather than lock a newer version.
--
-- The function is declared stable, because a volatile function in a WHERE clause would change the plans of the calling queries.
create or replace function pgqueue._is_latest_version(p_xmax xid, p_table oid, p_ctid tid)
returns boolean
language plpgsql
stable
as $$
declare
	v_mark constant bigint := pgqueue._claim_mark(p_xmax);
begin
	if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
		return true;
	elsif not pg_try_advisory_lock_shared(v_mark) then
		return false;
	end if;
	-- currtid2 returns the ctid of the row's latest committed version. It must run after the advisory lock was tested. A claim releases
	-- that lock only after its commit is visible, so in this order, either the lock test detects the claim in progress, or currtid2 detects
	-- the row version that the claim committed.
	return pg_advisory_unlock_shared(v_mark) and currtid2(p_table::regclass::text, p_ctid) = p_ctid;
end
$$;
