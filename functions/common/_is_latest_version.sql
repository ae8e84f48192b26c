-- The slow path of _lockable. Returns false if an uncommitted claim holds this row version (see _mark_claim), or if a newer version has
-- been committed. Above READ COMMITTED it always returns true, because locking a changed row fails there. It is declared stable, because a
-- volatile condition would change the plans of its callers.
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
	-- The order matters: a claim releases its advisory lock only after its commit is visible. currtid2 returns the ctid of the latest
	-- version.
	return pg_advisory_unlock_shared(v_mark) and currtid2(p_table::regclass::text, p_ctid) = p_ctid;
end
$$;
