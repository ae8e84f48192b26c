---- tern: disable-tx ----
-- Migration {{ .Number }} of pgqueue's schema {{ .Version }}. Written by "pgqueue sql --tern": do not edit.
--
-- Only the newest schema works, so all pending migrations share one transaction, which the last one commits.

-- If this is the first pending migration, check that the database can be migrated. For an upgrade, also change the public functions so that
-- calls wait until it has finished. Later migrations skip this block, because the shared transaction already has an ID by then.
do $pgqueue$
declare
	v_version integer;
	v_hint text;
begin
	if pg_catalog.pg_current_xact_id_if_assigned() is not null then
		return;
	end if;
	{{ template "pin" }}
{{- template "checks" }}
{{- template "no extension" }}
{{- template "owner" }}
	if exists (select from pg_settings s where s.name = 'safeupdate.enabled' and s.setting = 'on') then
		raise exception 'pg-safeupdate would reject the statement with which tern records its version: run "pgqueue migrate" instead'
			using hint = 'Or have a superuser run: alter role ' || quote_ident(session_user) || ' set safeupdate.enabled = off';
	end if;
	if to_regclass('pgqueue.schema_migration') is null then
		raise exception 'tern does not use pgqueue.schema_migration as its version table'
			using hint = 'Run it in the directory of these files, or pass their tern.conf with --config.';
	end if;
{{- template "read version" . }}
	if v_version <> {{ .From }} then
		raise exception 'this database has pgqueue version %, but tern read version {{ .From }}', v_version
			using hint = 'Run tern again, with pgqueue.schema_migration as its version table. "pgqueue migrate" repairs that table.';
	end if;
{{- if .From }}
{{ template "check upgrade" . }}
{{- template "add barrier" }}
{{- template "reserve barrier" }}
{{- end }}
{{ template "give way" }}
{{- template "explain cancel" }}
{{- template "hint as detail" }}
end
$pgqueue$;
{{ if .From }}
do $pgqueue$
begin
	if pg_catalog.pg_current_xact_id_if_assigned() is null then
		{{ template "pin" }}
{{- template "await transactions" }}
	end if;
exception
{{- template "explain cancel" }}
end
$pgqueue$;
{{ end }}
begin;
do $pgqueue$
declare
	v_hint text;
begin
	{{ template "pin" }}
{{- template "checks" }}
	if (select max(m.version) from pgqueue.schema_migration m) <> {{ .From }} then
		raise exception 'another program has migrated pgqueue meanwhile' using hint = 'Run tern again.';
	end if;
{{ .Migrations }}
{{- if lt .Number .Version }}{{ template "show notes" }}{{ end }}
{{ template "give way" }}
{{- template "explain cancel" }}
{{- template "hint as detail" }}
end
$pgqueue$;
{{ if eq .Number .Version }}commit;
{{ end }}

{{- define "pin" -}}
set local search_path = pg_catalog, pg_temp; set local lock_timeout = '{{ lockTimeout }}'; set local jit = off;
{{- end }}

{{- /* tern prints an error's detail, but not its hint. */ -}}
{{- define "hint as detail" }}
when raise_exception then
	get stacked diagnostics v_hint = pg_exception_hint;
	raise exception using message = sqlerrm, detail = v_hint;
{{- end }}
