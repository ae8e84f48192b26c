-- Deletes the expired windows that pruning has locked, and returns their number.
create or replace function pgqueue._delete_windows(p_namespace text, p_ctids tid[])
returns bigint
language plpgsql
volatile
as $$
declare
	v_count bigint;
begin
	delete from pgqueue.unique_window w where w.namespace = p_namespace and w.ctid = any (p_ctids);
	get diagnostics v_count = row_count;
	return v_count;
end
$$;
