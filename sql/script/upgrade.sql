-- Upgrades pgqueue from schema version {{ .From }} to version {{ .Version }}.
--
-- The script is a single statement, so it is atomic in any client, and in psql with or without -1.
do $pgqueue$
declare
	v_search_path constant text := pg_catalog.current_setting('search_path');
	v_lock_timeout constant text := pg_catalog.current_setting('lock_timeout');
	v_check_bodies constant text := pg_catalog.current_setting('check_function_bodies');
	v_version integer;
begin
	perform pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
	perform set_config('lock_timeout', '{{ lockTimeout }}', true);
{{- template "checks" }}
{{- template "no extension" }}
	if to_regclass('pgqueue.schema_migration') is null then
		raise exception 'this database has no pgqueue that could be upgraded'
			using hint = 'Install it with pgqueue-install.sql, which is also the output of: pgqueue sql';
	end if;
{{- template "read version" . }}
	if v_version is distinct from {{ .From }} then
		raise exception 'this database has pgqueue version %; this file upgrades version {{ .From }} to {{ .Version }}', v_version
			using hint = case
				when v_version = {{ .Version }} then 'There is nothing to do.'
				when v_version > {{ .Version }} then 'Leave it as it is: it is newer than this file.'
				else format('Use pgqueue-upgrade-%s.sql, which is also the output of: pgqueue sql --from %1$s', v_version)
			end;
	end if;
{{- template "owner" }}
{{- template "announce transaction timeout" }}
{{ .Migrations }}

	perform pg_catalog.set_config('check_function_bodies', v_check_bodies, true);
	perform pg_catalog.set_config('lock_timeout', v_lock_timeout, true);
	perform pg_catalog.set_config('search_path', v_search_path, true);
{{ template "give way" }}
{{- template "explain cancel" }}
end
$pgqueue$;
