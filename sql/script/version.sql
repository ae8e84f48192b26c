{{- /*
The version of the installed tables, given v_recorded, the highest row of schema_migration. Dumps and replication can copy rows without
their tables, so the version is read from the catalog: since schema 14 from a column default, and before that from the types that exist.
A row above this file's version still takes precedence, so that an old binary never lowers it.
*/ -}}
{{- define "installed version" -}}
(
		select case
			when v_recorded > {{ .Version }} then v_recorded
			when s.marked is not null then s.marked
			when 'node_address' = any (s.types) then 13
			when 'task_status' <> all (s.types) then 0
			when v_recorded between 1 and 12 then v_recorded
			when '_request' = any (s.types) then 4
			else 3
		end
		from (
			select array(select t.typname::text from pg_type t where t.typnamespace = to_regnamespace('pgqueue')) as types, (
				select pg_get_expr(d.adbin, d.adrelid)::integer
				from pg_attrdef d
				join pg_class c on c.oid = d.adrelid
				where c.relnamespace = to_regnamespace('pgqueue') and c.relname = 'schema_migration'
			) as marked
		) s)
{{- end }}

{{- /* Sets v_version. */ -}}
{{- define "read version" }}
	declare
		v_recorded integer;
	begin
		select max(m.version) into v_recorded from pgqueue.schema_migration m;
		v_version := {{ template "installed version" . }};
	end;
{{- end }}

{{- define "version table" -}}
do $$
begin
	if to_regclass('pgqueue.schema_migration') is null then
		create table pgqueue.schema_migration (version int4 not null);
	end if;
end
$$;
{{- end }}

{{- /* Leaves one row with .Version. A table in a publication cannot be changed without a replica identity. */ -}}
{{- define "write version" }}
do $$
begin
	if (select c.relreplident <> 'f' from pg_class c where c.oid = 'pgqueue.schema_migration'::regclass) then
		alter table pgqueue.schema_migration replica identity full;
	end if;
	-- tern gives the table a primary key, with which a restore or a subscription could not copy the row.
	if exists (select from pg_constraint c where c.conrelid = 'pgqueue.schema_migration'::regclass and c.conname = 'schema_migration_pkey') then
		alter table pgqueue.schema_migration drop constraint schema_migration_pkey;
	end if;
	if (select count(*) from pgqueue.schema_migration) <> 1 then
		delete from pgqueue.schema_migration where true; -- pg-safeupdate requires a WHERE
		insert into pgqueue.schema_migration (version) values ({{ .Version }});
	end if;
	update pgqueue.schema_migration set version = {{ .Version }} where version <> {{ .Version }};
end
$$;
{{ end }}

{{- /* Makes the rows of both version tables agree with a schema that is at .Version. */ -}}
{{- define "repair version" }}
{{- template "write version" . }}
{{- if .Marked }}
do $$
begin
	if (select count(*) from pgqueue.schema_compatibility) <> 1 then
		delete from pgqueue.schema_compatibility where true;
		insert into pgqueue.schema_compatibility default values;
	end if;
end
$$;
{{ end }}
{{- end }}

{{- define "set version" }}
{{- if .Marked }}
alter table pgqueue.schema_migration alter column version set default {{ .Version }};
{{- end }}
{{- template "repair version" . }}
{{- end }}

{{- /* The version, and what an upgrade has left: see the type state in version.go. $1 has the rows of schema_migration. */ -}}
{{- define "state" -}}
select {{ template "installed version" . }},
	array(select p.proname::text from pg_proc p where p.pronamespace = to_regnamespace('pgqueue') and p.proname ~ '^_after_'),
	exists ({{ template "retired" }}) and not exists (select from pg_extension e where e.extname = 'pgqueue')
from (select max(v) from unnest($1::integer[]) v) r (v_recorded)
{{- end }}

{{- /* The version tables that this role may read. Turns lock_timeout off, so that reading them waits for an upgrade in progress. */ -}}
{{- define "readable tables" -}}
select set_config('lock_timeout', '0', true), array(
	select c.relname::text from pg_class c
	where c.relnamespace = to_regnamespace('pgqueue') and c.relname in ('schema_migration', 'schema_compatibility') and c.relkind = 'r'
		and has_schema_privilege(c.relnamespace, 'usage') and has_table_privilege(c.oid, 'select'))
{{- end }}

{{- /* The schema version of the oldest programs that can use the database. */ -}}
{{- define "breaking version" -}}
select greatest(max(c.breaking_version), (
	select pg_get_expr(d.adbin, d.adrelid)::integer
	from pg_attrdef d
	join pg_attribute a on a.attrelid = d.adrelid and a.attnum = d.adnum
	where d.adrelid = 'pgqueue.schema_compatibility'::regclass and a.attname = 'breaking_version'))
from pgqueue.schema_compatibility c
{{- end }}
