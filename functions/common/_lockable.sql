-- A condition for SKIP LOCKED queries, which is false for a row that another transaction has changed since the query's snapshot. Without
-- it, the query would lock the row's new version even if that no longer matches; see "Skipping locked rows" in README.md.
-- The arguments are the row's system columns. xmax is 0 if no transaction has locked or changed this row version. It equals xmin if the
-- only transaction to do so is the one that created the version. In both cases the result is true without a further check.
create or replace function pgqueue._lockable(p_xmin xid, p_xmax xid, p_table oid, p_ctid tid)
returns boolean
language sql
stable
as $$ select case when p_xmax = '0' or p_xmax = p_xmin then true else pgqueue._is_latest_version(p_xmax, p_table, p_ctid) end $$;
