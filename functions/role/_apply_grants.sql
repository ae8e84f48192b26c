-- Grants p_role_name, or every role if it is null, the privileges that its rows in role_grant require, and returns the number of roles that
-- got privileges. It first revokes PUBLIC's privileges, which every role would otherwise have too. If any grant is for a single namespace,
-- it gives PUBLIC the USAGE privilege on the type _namespaced_grants, which tells _authorized to check callers. The views show all
-- namespaces, so only readers and administrators of all namespaces may read them.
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
