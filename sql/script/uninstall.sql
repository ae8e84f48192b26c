-- Removes pgqueue and all its tasks from a database, regardless of how pgqueue was installed. The script is atomic.
do $pgqueue$
declare
	v_search_path constant text := pg_catalog.current_setting('search_path');
	v_lock_timeout constant text := pg_catalog.current_setting('lock_timeout');
	v_jit constant text := pg_catalog.current_setting('jit');
	v_message text;
begin
	perform pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
	perform set_config('lock_timeout', '{{ lockTimeout }}', true);
	perform set_config('jit', 'off', true);
	if to_regnamespace('pgqueue') is null then
		raise exception 'this database has no schema pgqueue' using hint = 'There is nothing to do.';
	end if;
	v_message := ({{ template "dependents" }});
	if v_message is not null then
		raise exception '%', v_message using hint = 'Drop them first.';
	end if;
{{- if not .Warned }}
	for v_message in {{ template "callers" }}
	loop
		raise warning '%', v_message;
	end loop;
{{- end }}
	if exists (select from pg_extension e where e.extname = 'pgqueue') then
		drop extension pgqueue;
	else
		drop schema pgqueue cascade;
	end if;
	-- The optional foreign server for _fresh_read (see docs/reference/isolation.md) is outside the schema.
	if exists (select from pg_foreign_server s where s.srvname = 'pgqueue_loopback' and pg_has_role(s.srvowner, 'usage')) then
		drop server pgqueue_loopback cascade;
	elsif exists (select from pg_foreign_server s where s.srvname = 'pgqueue_loopback') then
		raise warning 'the foreign server pgqueue_loopback is left: its owner can remove it with "drop server pgqueue_loopback cascade"';
	end if;
	perform pg_catalog.set_config('jit', v_jit, true);
	perform pg_catalog.set_config('lock_timeout', v_lock_timeout, true);
	perform pg_catalog.set_config('search_path', v_search_path, true);
{{ template "give way" }}
end
$pgqueue$;
