-- Reports privileges in the schema pgqueue that do not come from the grant_* functions, which record their grants in the table role_grant.
-- The reported privileges are thus those of PUBLIC and those that were granted manually. It also reports roles that are listed in
-- role_grant but have no USAGE on the schema, as after a restore that omitted privileges, and an owner who cannot read pg_locks.
--
-- A role's EXECUTE on pending_holder is not reported. _fresh_read calls that function over a dblink connection, and an administrator may
-- grant it manually to the connection's role, which needs no other function.
--
-- An upgrade may keep an old definition of a function under the name _retired_<name>_<number>. Such a function is treated like the function
-- <name>.
create or replace function pgqueue._diagnose_privileges()
returns setof pgqueue._database_finding
language sql
stable
parallel safe
as $$
with privilege as (
	select 'schema pgqueue' as scope, 'schema pgqueue' as object, null::text as name, a.grantee, a.privilege_type, n.nspowner as owner
	from pg_namespace n
	cross join lateral aclexplode(n.nspacl) a
	where n.nspname = 'pgqueue'
	union all
	select 'all routines in schema pgqueue', 'function ' || p.proname, regexp_replace(p.proname, E'^_retired_(.*)_\\d+$', E'\\1'),
		a.grantee, a.privilege_type, p.proowner
	from pg_proc p
	cross join lateral aclexplode(coalesce(p.proacl, acldefault('f', p.proowner))) a
	where p.pronamespace = 'pgqueue'::regnamespace
	union all
	select 'all tables in schema pgqueue', case c.relkind when 'v' then 'view ' else 'table ' end || c.relname, c.relname, a.grantee,
		a.privilege_type, c.relowner
	from pg_class c
	cross join lateral aclexplode(c.relacl) a
	where c.relnamespace = 'pgqueue'::regnamespace and c.relkind in ('r', 'p', 'v')
), manual as (
	select case p.grantee when 0 then 'PUBLIC' else r.rolname end as role_name, p.grantee = 0 as public, count(*) as privileges,
		min(lower(p.privilege_type collate "C") || ' on ' || p.object) as example,
		string_agg(distinct format('`revoke all on %s from public`', p.scope), ', ') as revokes
	from privilege p
	left join pg_roles r on r.oid = p.grantee
	where p.grantee <> p.owner and (p.grantee = 0 or not case
		when p.object ~ '^schema' then p.privilege_type = 'USAGE'
		when p.object ~ '^function' then p.name = 'pending_holder' or exists (
			select from pgqueue._grants() g where g.role_name = r.rolname and pgqueue._grant_covers(g.kind, p.name))
		when p.object ~ '^view' then p.privilege_type = 'SELECT' and exists (
			select from pgqueue._grants() g
			where g.role_name = r.rolname and g.namespace = '' and g.kind in ('READER', 'ADMIN'))
		when p.object ~ '^table schema_compatibility(_[0-9]+)?$' then p.privilege_type = 'SELECT' -- on Citus, its shard too
		when p.object = 'table task_live' then p.privilege_type = 'MAINTAIN' -- granted so that workers can vacuum task_live
		else false
	end)
	group by r.rolname, p.grantee
)
select 'privileges', 'WARNING'::pgqueue.severity, null::text,
	format('%s has %s not granted by a grant_* function, such as %s.',
		case when h.public then 'Every role (PUBLIC)' else 'Role ' || h.role_name end,
		case h.privileges when 1 then 'a privilege' else h.privileges || ' privileges' end, h.example),
	case
		when h.public then h.revokes
		else format(
			'`select pgqueue.revoke_grants(%L)`, then grant what it needs with grant_*. For a backup role: `grant pg_read_all_data to %I`.',
			h.role_name, h.role_name)
	end
from (select * from manual o order by o.public desc, o.role_name) h
union all
select 'privileges', 'WARNING', null,
	format('Grants are recorded for %s, but the privileges are missing, as they are after a restore without them.',
		string_agg(r.rolname, ', ' order by r.rolname)),
	'`select pgqueue.renew_grants()`'
from pg_roles r
where exists (select from pgqueue._grants() g where g.role_name = r.rolname) and not has_schema_privilege(r.oid, 'pgqueue', 'usage')
having count(*) > 0
union all
select 'privileges', 'WARNING', null,
	format('Role %s, which owns the functions, cannot read pg_locks. It needs that to upgrade the schema, '
		'to end the transactions of frozen workers, and to check for unfinished upgrades and invalid indexes.', current_user),
	'As a superuser: ' || string_agg(format('`grant %s to %I`', n.privilege, current_user), ', ' order by n.privilege)
from (values
	('select on pg_locks', has_any_column_privilege('pg_locks', 'select')),
	('execute on function pg_lock_status()', has_function_privilege('pg_lock_status()', 'execute'))
) n (privilege, held)
where not n.held
having count(*) > 0
$$;
