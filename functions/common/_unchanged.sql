-- The slow path of _lockable: false if an open claim holds this version of a row (see _mark_claim), or if a newer version has been committed.
-- Above READ COMMITTED it is always true, because locking a changed row fails there.
-- It is declared stable, because a volatile condition would change the plans of its callers.
create or replace function pgqueue._unchanged(p_xmax xid, p_table oid, p_place tid)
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
	-- In this order: a claim's mark goes away only after its commit has become visible.
	return pg_advisory_unlock_shared(v_mark) and currtid2(p_table::regclass::text, p_place) = p_place;
end
$$;
