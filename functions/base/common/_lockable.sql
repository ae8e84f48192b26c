-- Returns false for a row that another transaction has changed since the query's snapshot. SKIP LOCKED queries use this as their last
-- condition. Without it, such a query would lock the row's new version, and keep the lock even if that version does not match the WHERE
-- clause (see "Skipping locked rows" in README.md).
--
-- The arguments are the row's system columns. Two cases need no further check. If xmax is 0, no transaction has locked or changed this row
-- version. If xmax equals xmin, only the transaction that created the version has done so.
create or replace function pgqueue._lockable(p_xmin xid, p_xmax xid, p_table oid, p_ctid tid)
returns boolean
language sql
stable
as $$ select case when p_xmax = '0' or p_xmax = p_xmin then true else pgqueue._is_latest_version(p_xmax, p_table, p_ctid) end $$;
