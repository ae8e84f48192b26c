{{- /* Notes on logical replication, after Migrate has found version .From. */ -}}
{{- define "report replication" }}
do $$
declare
	v_notes text;
begin
	if not has_function_privilege('pgqueue._diagnose_replication()', 'execute') then
		return;
	end if;
{{- if and .From (lt .From .Version) }}
	select string_agg(distinct format(
		E'Publication %I includes the queue. Run pgqueue migrate on each subscriber now: see "Upgrading a replica" in docs/operate/backups.md.\n',
		t.pubname), '') into v_notes
	from pg_publication_tables t
	where t.schemaname = 'pgqueue';
{{- end }}
	perform set_config('pgqueue.upgrade_notes', concat(v_notes, string_agg(format(E'%s %s\n', f.description, f.remedy), '')), true)
	from pgqueue._diagnose_replication() f;
end
$$;
{{ end }}
