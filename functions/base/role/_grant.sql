-- Records a grant in role_grant and, if it is new, in the audit log. It then gives the role its privileges with _apply_grants. A null
-- p_namespace means all namespaces, and is stored as ''. The role name is untrusted input, so _apply_grants quotes it in every dynamic
-- command.
create or replace function pgqueue._grant(p_role_name text, p_kind pgqueue.role_kind, p_namespace text)
returns void
language plpgsql
volatile
as $$
begin
	if p_role_name is null then
		raise exception using errcode = '22004', message = 'role_name is required';
	elsif not exists (select from pg_roles r where r.rolname = p_role_name) then
		raise exception using errcode = '42704', message = format('there is no role %s', pgqueue._excerpt(to_jsonb(p_role_name))),
			hint = 'Create it first: create role ... login';
	elsif pgqueue._name_error('namespace', p_namespace, 48) is not null and p_namespace is not null then
		raise exception using errcode = '22023', message = pgqueue._name_error('namespace', p_namespace, 48);
	end if;
	-- Serialize grants, because concurrent changes to the privileges of one object would fail.
	lock table pgqueue.role_grant in share row exclusive mode;
	insert into pgqueue.role_grant (namespace, role_name, kind)
	values (coalesce(p_namespace, ''), p_role_name, case when pgqueue._require_primary_key('pgqueue.role_grant') then p_kind end)
	on conflict do nothing;
	if found then
		perform pgqueue._audit(coalesce(p_namespace, ''), 'grant_' || lower(p_kind::text collate "C"),
			jsonb_build_object('role_name', p_role_name));
	end if;
	perform pgqueue._apply_grants(p_role_name);
end
$$;
