-- Returns false while an upgrade is still building task_wait_group_idx. Without it, a query for one group would read a whole wait list.
create or replace function pgqueue._wait_groups_indexed()
returns boolean
language plpgsql
stable
as $$
begin
	perform from pg_catalog.pg_index i where i.indexrelid = pg_catalog.to_regclass('pgqueue.task_wait_group_idx') and i.indisvalid;
	return found;
end
$$;
