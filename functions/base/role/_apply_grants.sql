-- Grants p_role_name the PostgreSQL privileges that its rows in role_grant require. A null p_role_name means every role in that table.
-- Returns the number of roles that were granted privileges.
--
-- The function first revokes PUBLIC's privileges, because every role would inherit them. If any row in role_grant is for a single
-- namespace, it then grants PUBLIC the USAGE privilege on the type _namespaced_grants. That privilege is a flag that enables the namespace
-- check in _authorized.
--
-- The views show all namespaces, so SELECT on them is granted only to roles that are READER or ADMIN for all namespaces.
create or replace function pgqueue._apply_grants(p_role_name text)
returns integer
language plpgsql
volatile
as $$
declare
	v_role name;
	v_name name;
	v_roles integer := 0;
begin
	perform pgqueue._revoke_public();
	if exists (select from pgqueue._grants() g where g.namespace <> '') then
		grant usage on type pgqueue._namespaced_grants to public;
	end if;
	for v_role in
		select r.rolname
		from pg_roles r
		where r.rolname = coalesce(p_role_name, r.rolname) and exists (select from pgqueue._grants() g where g.role_name = r.rolname)
		order by r.rolname -- pg_dump lists privileges in the order of granting, so a fixed order keeps dumps comparable
	loop
		execute format('grant usage on schema pgqueue to %I', v_role);
		for v_name in
			select p.proname
			from pg_proc p
			where p.pronamespace = 'pgqueue'::regnamespace and exists (
				select from pgqueue._grants() g where g.role_name = v_role and pgqueue._grant_covers(g.kind, p.proname))
		loop
			execute format('grant execute on routine pgqueue.%I to %I', v_name, v_role);
		end loop;
		for v_name in
			select c.relname
			from pg_class c
			where c.relnamespace = 'pgqueue'::regnamespace and c.relkind = 'v' and c.relname not in ('_logged', '_archived') and exists (
				select from pgqueue._grants() g where g.role_name = v_role and g.namespace = '' and g.kind in ('READER', 'ADMIN'))
		loop
			execute format('grant select on pgqueue.%I to %I', v_name, v_role);
		end loop;
		v_roles := v_roles + 1;
	end loop;
	return v_roles;
end
$$;
