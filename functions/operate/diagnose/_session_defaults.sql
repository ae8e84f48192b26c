-- Returns the value of the setting p_name that a new session starts with: one row for each login role that may enqueue or claim, and one
-- with a null role_name for roles without a value of their own. Other superusers than the owner and the caller are left out, because they
-- may belong to the provider. The setting is null if it comes from the server's configuration, and the caller's own value hides it.
create or replace function pgqueue._session_defaults(p_name text, out role_name name, out setting text)
returns setof record
language sql
stable
parallel safe
as $$
select r.rolname, coalesce(
	(select o.option_value
	from pg_db_role_setting s
	cross join lateral pg_options_to_table(s.setconfig) o
	where s.setrole in (0, r.oid) and s.setdatabase in (0, (select d.oid from pg_database d where d.datname = current_database()))
		and o.option_name = p_name
	order by s.setrole desc, s.setdatabase desc
	limit 1),
	(select s.setting from pg_settings s
	where s.name = p_name and s.source not in ('global', 'database', 'user', 'database user', 'client', 'session')))
from (
	select o.oid, o.rolname
	from pg_roles o
	where o.rolcanlogin and (not o.rolsuper or o.rolname in (current_user, session_user))
		and exists (
			select from pg_proc p
			where p.pronamespace = 'pgqueue'::regnamespace and p.proname in ('enqueue', 'claim')
				and has_function_privilege(o.oid, p.oid, 'execute'))
	union all
	select 0, null
) r
$$;
