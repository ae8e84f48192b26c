-- Grants USAGE on the public types to p_role_name, or to every role in role_grant if that is null. A role needs it to create a table, view
-- or function with such a type. Internal types are left out, because an upgrade may change or drop them.
--
-- The row types of the public views and of attempt, which list_attempts returns, are public too. pg_dump omits privileges on row types, so
-- after a restore roles have them through PUBLIC, until _revoke_public runs. They therefore go to all roles that have access, whatever
-- p_role_name is. In an extension, PUBLIC keeps them.
create or replace function pgqueue._grant_types(p_role_name text)
returns void
language plpgsql
volatile
as $$
declare
	v_statement text;
begin
	for v_statement in
		with grantee as materialized (
			select r.oid, r.rolname = coalesce(p_role_name, r.rolname) as named
			from pg_roles r
			where r.rolname in (select g.role_name from pgqueue._grants() g) and has_schema_privilege(r.oid, 'pgqueue', 'usage')
		)
		select format('grant usage on type %s to %s', string_agg(t.oid::regtype::text, ', ' order by t.typname), m.roles)
		from pg_type t
		left join pg_class c on c.oid = t.typrelid and c.relkind <> 'c'
		cross join lateral (
			select string_agg(l.role::regrole::text, ', ' order by pg_get_userbyid(l.role)) as roles
			from (
				select g.oid from grantee g where g.named or c.oid is not null
				except
				select a.grantee from aclexplode(t.typacl[:]) a where a.grantor = t.typowner
			) l (role)
		) m
		where t.typnamespace = 'pgqueue'::regnamespace and t.typtype in ('c', 'd', 'e') and not starts_with(t.typname, '_')
			and (c.oid is null or c.relkind = 'v' or c.relname = 'attempt')
			and not has_type_privilege('public', t.oid, 'usage') and m.roles is not null
		group by m.roles
	loop
		execute v_statement;
	end loop;
end
$$;
