-- Returns the rows of role_grant, for queries that join them with the system catalogs. On Citus, a join with the table itself could run on
-- another node, and read that node's catalogs. A join with this function's result runs on the local node.
create or replace function pgqueue._grants()
returns setof pgqueue.role_grant
language plpgsql
stable
as $$
begin
	return query select g.* from pgqueue.role_grant g;
end
$$;
