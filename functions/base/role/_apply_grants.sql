-- Grants p_role_name the PostgreSQL privileges that its rows in role_grant require. A null p_role_name means every role in that table.
-- Returns the number of roles that were granted privileges.
--
-- The function first revokes PUBLIC's privileges, because every role would inherit them. If any row in role_grant is for a single
-- namespace, it then grants PUBLIC the USAGE privilege on the type _namespaced_grants. That privilege is a flag that enables the namespace
-- check in _authorized.
--
-- The views show all namespaces, so SELECT on them is granted only to roles that are READER or ADMIN for all namespaces. Every role may
-- read schema_compatibility, because an older program that migrates at startup checks there whether it can use this schema.
--
-- An upgrade calls this while the queue is paused, and every GRANT rewrites its object's whole list of privileges. So each object gets at
-- most one, and a function none if no role lacks it. Views always get one, because Citus does not copy their privileges to a new node.
-- Roles are sorted because pg_dump lists privileges in the order of granting.
-- The slice [:] decompresses a long list once, which aclexplode would do for each entry.
create or replace function pgqueue._apply_grants(p_role_name text)
returns integer
language plpgsql
volatile
as $$
declare
	v_roles integer;
	v_all text;
	v_readers text;
	v_statement text;
begin
	perform pgqueue._revoke_public();
	if exists (select from pgqueue._grants() g where g.namespace <> '') then
		grant usage on type pgqueue._namespaced_grants to public;
	end if;
	select count(*)::integer, string_agg(quote_ident(r.rolname), ', ' order by r.rolname),
		string_agg(quote_ident(r.rolname), ', ' order by r.rolname) filter (where g.reads_all)
	into v_roles, v_all, v_readers
	from (
		select o.role_name, bool_or(o.namespace = '' and o.kind in ('READER', 'ADMIN')) as reads_all
		from pgqueue._grants() o
		group by o.role_name
	) g
	join pg_roles r on r.rolname = g.role_name
	where r.rolname = coalesce(p_role_name, r.rolname);
	if v_roles > 0 then
		execute format('grant usage on schema pgqueue to %s', v_all);
		execute format('grant select on pgqueue.schema_compatibility to %s', v_all);
	end if;
	for v_statement in
		with kind as materialized (
			select g.kind, array_agg(distinct r.oid order by r.oid) as roles
			from pgqueue._grants() g
			join pg_roles r on r.rolname = g.role_name
			where r.rolname = coalesce(p_role_name, r.rolname)
			group by g.kind
		)
		select format('grant execute on routine %s to %s', string_agg(p.oid::regprocedure::text, ', ' order by p.proname), m.roles)
		from pg_proc p
		cross join lateral (
			select string_agg(l.role::regrole::text, ', ' order by pg_get_userbyid(l.role)) as roles
			from (
				select unnest(k.roles) from kind k where pgqueue._grant_covers(k.kind, p.proname)
				except
				select a.grantee from aclexplode(p.proacl[:]) a where a.grantor = p.proowner
			) l (role)
		) m
		where p.pronamespace = 'pgqueue'::regnamespace and not starts_with(p.proname, '_') and m.roles is not null
		group by m.roles
		union all
		select format('grant select on pgqueue.%I to %s', c.relname, v_readers)
		from pg_class c
		where c.relnamespace = 'pgqueue'::regnamespace and c.relkind = 'v' and c.relname not in ('_logged', '_archived')
			and v_readers is not null
	loop
		execute v_statement;
	end loop;
	perform pgqueue._grant_types(p_role_name);
	return v_roles;
end
$$;
