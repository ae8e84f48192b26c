-- Returns whether a newer version of the row at p_ctid in p_table has been committed, whatever the caller's snapshot shows.
create or replace function pgqueue._was_replaced(p_table oid, p_ctid tid)
returns boolean
language plpgsql
stable
as $$
begin
	return currtid2(p_table::regclass::text, p_ctid) <> p_ctid;
end
$$;
