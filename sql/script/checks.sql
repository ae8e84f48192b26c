{{- define "check server" }}
	if current_setting('server_version_num')::integer < 140000 then
		raise exception 'the server is PostgreSQL %; pgqueue needs 14 or newer', current_setting('server_version');
	elsif current_setting('server_encoding') <> 'UTF8' then
		raise exception 'the database''s encoding is %; pgqueue needs UTF8', current_setting('server_encoding');
	elsif pg_is_in_recovery() then
		raise exception 'the server is a standby in recovery; run this on its primary';
	end if;
{{- end }}

{{- define "checks" }}
{{- template "check server" }}
	if not pg_try_advisory_xact_lock(hashtextextended('pgqueue.migrate', 0)) then
		raise exception 'pgqueue is being installed or upgraded in this database at this moment' using hint = 'Try again when it has finished.';
	end if;
{{- end }}

{{- define "no extension" }}
	if exists (select from pg_extension e where e.extname = 'pgqueue') then
		raise exception 'pgqueue is installed in this database as an extension'
			using hint = 'Upgrade it with: alter extension pgqueue update';
	end if;
{{- end }}

{{- /* Requires the schema's owner, because functions with different owners could not call each other. */ -}}
{{- define "owner" }}
	if (select n.nspowner <> r.oid from pg_namespace n, pg_roles r where n.nspname = 'pgqueue' and r.rolname = current_user) then
		raise exception 'schema pgqueue belongs to role %, but this would create objects owned by role %',
				(select pg_get_userbyid(n.nspowner) from pg_namespace n where n.nspname = 'pgqueue'), current_user
			using hint = 'Run it as the owner of the schema, for example with "set role".';
	end if;
{{- end }}

{{- /*
A subscriber must first apply what the publisher wrote before its own upgrade. It would ignore changes to pgqueue.task after migration
009, and stop at a change to a column that migration 047 drops. The publisher's version row shows that all of that has arrived.
*/ -}}
{{- define "check subscriber" }}
do $$
declare
	v_subscription name;
begin
	select s.subname into v_subscription
	from pg_subscription_rel r
	join pg_subscription s on s.oid = r.srsubid
	where r.srrelid in (to_regclass('pgqueue.task'), to_regclass('pgqueue.task_type'))
		and not exists (select from pgqueue.schema_migration m where m.version >= 47);
	if found then
		raise exception 'subscription % replicates the queue into this database: upgrade the publisher first, or tasks would be lost',
				quote_ident(v_subscription)
			using hint = 'Nothing was changed. Try again when the subscription has caught up with the publisher''s upgrade, or drop it if '
				'it is no longer used. See "Upgrading a replica" in docs/operate/backups.md.';
	end if;
end
$$;
{{ end }}

{{- /* Everything that can reject an upgrade from .From. It changes nothing. */ -}}
{{- define "check upgrade" }}
{{- template "check shape" . }}
{{- if lt .From 47 }}{{ template "check subscriber" }}{{ end }}
{{- end }}

{{- /* Makes pg_dump include the rows of the extension's tables. The schema_* tables are excluded, because the script fills them. */ -}}
{{- define "keep rows" }}
do $$
declare
	v_table regclass;
begin
	for v_table in
		select c.oid from pg_class c
		where c.relnamespace = 'pgqueue'::regnamespace and c.relkind = 'r' and c.relname !~ '^schema_'
	loop
		perform pg_extension_config_dump(v_table, '');
	end loop;
end
$$;
{{ end }}

{{- /* Of the tables in $1, those that are missing, one that has no primary key, and a detached partition. Each is '' if there is none. */ -}}
{{- define "incomplete tables" -}}
select coalesce(string_agg(t.name, ', ') filter (where c.oid is null), ''),
	coalesce(min(t.name) filter (where c.relkind = 'r' and t.name !~ '^schema_' and i.indrelid is null), ''),
	coalesce(min(t.name) filter (where t.name in ('task_live', 'task_history') and not c.relispartition), '')
-- The migration that creates task_history gets task_live by renaming a table.
from unnest($1::text[] || case when 'task_history' = any ($1::text[]) then array['task_live'] end) t (name)
left join pg_class c on c.relnamespace = to_regnamespace('pgqueue') and c.relname = t.name
left join pg_index i on i.indrelid = c.oid and i.indisprimary
{{- end }}

{{- /* Of the functions in $1, those that are missing, separated by commas. */ -}}
{{- define "missing functions" -}}
select coalesce(string_agg(f.name, ', ' order by f.name), '')
from unnest($1::name[]) f (name)
where not exists (select from pg_proc p where p.pronamespace = to_regnamespace('pgqueue') and p.proname = f.name)
{{- end }}

{{- /* Everything that can reject installing the functions of version .From again. It changes nothing. */ -}}
{{- define "check reinstall" }}
do $$
begin
{{- template "no extension" }}
{{- template "owner" }}
end
$$;
{{- template "check shape" . }}
{{- end }}
