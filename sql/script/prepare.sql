-- Prepares a database whose queue is in use for an upgrade by psql or "alter extension". Afterwards, a call to a pgqueue function that
-- arrives during the upgrade waits for the upgrade to finish, and then runs the new version of the function.
-- Run this script shortly before the upgrade, outside a transaction. "pgqueue migrate" does not need it.
begin;
set local search_path = pg_catalog, pg_temp;
set local lock_timeout = '{{ lockTimeout }}';
{{- template "lift timeouts" }}
do $$
declare
	v_version integer;
begin
{{- template "checks" }}
{{- template "owner" }}
	if to_regclass('pgqueue.schema_migration') is null then
		raise exception 'this database has no pgqueue that could be upgraded';
	end if;
{{- template "read version" . }}
	if v_version >= {{ .Version }} then
		raise exception 'this database has pgqueue version {{ .Version }} or newer' using hint = 'There is nothing to do.';
	end if;
end
$$;
{{- template "add barrier" }}
{{- template "reserve barrier" }}
commit;

begin;
set local search_path = pg_catalog, pg_temp;
{{- template "lift timeouts" }}
{{- template "await transactions" }}
commit;
