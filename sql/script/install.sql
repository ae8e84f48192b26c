-- Installs pgqueue, schema version {{ .Version }}, in a database that does not have it.
--
-- The script is a single statement, so it is atomic in any client, and in psql with or without -1.
do $pgqueue$
declare
	v_search_path constant text := pg_catalog.current_setting('search_path');
	v_version integer;
	v_missing text;
begin
	perform pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
{{- template "checks" }}
{{- template "no extension" }}
	if to_regnamespace('pgqueue') is null then
		create schema pgqueue;
	-- An existing schema must be empty, except for the table schema_migration, which the migration tool tern creates before it runs any
	-- migration.
	elsif exists (
		select from pg_depend d
		where d.refclassid = 'pg_namespace'::regclass and d.refobjid = to_regnamespace('pgqueue')
			and d.objid not in (select c.oid from pg_class c where c.relname = 'schema_migration')
	) then
		if to_regclass('pgqueue.schema_migration') is not null then
{{- template "read version" . }}
		end if;
		select string_agg(f.name, ', ') into v_missing
		from unnest('{ {{- functionNames -}} }'::text[]) f (name)
		where not exists (select from pg_proc p where p.pronamespace = 'pgqueue'::regnamespace and p.proname = f.name);
		if v_version > {{ .Version }} then
			raise exception 'this database has pgqueue version %, which is newer than this file (version {{ .Version }})', v_version
				using hint = 'Leave it as it is.';
		elsif v_version > 0 and v_version < {{ .Version }} then
			raise exception 'this database has pgqueue version %; this file installs version {{ .Version }} where there is none', v_version
				using hint = format('Upgrade it with pgqueue-upgrade-%s.sql, which is also the output of: pgqueue sql --from %1$s', v_version);
		elsif v_version = {{ .Version }} and v_missing is null then
			raise exception 'this database has pgqueue version {{ .Version }} already' using hint = 'There is nothing to do.';
		end if;
		raise exception 'schema pgqueue is there, but half installed: it has %',
				case when v_version > 0 then 'no function ' || v_missing else 'no version' end
			using hint = 'If nothing in it is needed, remove it with "drop schema pgqueue cascade", and run this again.';
	end if;
{{- template "owner" }}

{{ template "version table" . }}
{{ .Migrations }}

	perform pg_catalog.set_config('search_path', v_search_path, true);
end
$pgqueue$;
