-- The rows of role_grant, for queries that join them with the catalog. On Citus, a join with the table itself could run on another node,
-- and read that node's catalog.
create or replace function pgqueue._grants()
returns setof pgqueue.role_grant
language plpgsql
stable
as $$
begin
	return query select g.* from pgqueue.role_grant g;
end
$$;
