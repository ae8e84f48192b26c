{{- /* NAME:CHECKSUM for each table, view and type. The checksum covers its columns or enum labels, regardless of their order. */ -}}
{{- define "shape" }}
		select t.typname || ':' || left(encode(sha256(convert_to(string_agg(m.member, ',' order by m.member collate "C"), 'UTF8')), 'hex'), 8)
		from pg_type t
		cross join lateral (
			select a.attname || ' ' || coalesce(element.typname || '[]', y.typname)
			from pg_attribute a
			join pg_type y on y.oid = a.atttypid
			left join pg_type element on element.oid = y.typelem
			where a.attrelid = t.typrelid and a.attnum > 0
			union all
			select e.enumlabel from pg_enum e where e.enumtypid = t.oid
		) m (member)
		where t.typnamespace = 'pgqueue'::regnamespace
		group by t.typname
		order by t.typname
{{- end }}

{{- /* Released schema 3, as opposed to an install of schema 4 that stopped after its third migration. */ -}}
{{- define "is legacy" }}to_regtype('pgqueue._request') is null{{ end }}

{{- define "check shape" }}
do $$
declare
	v_expected text := '{{ shape .From }}';
	v_different text;
begin
{{- if eq .From 3 }}
	if {{ template "is legacy" }} then
		v_expected := '{{ shape "legacy" }}';
	end if;
{{- end }}
	select string_agg(d.name, ', ' order by d.name) into v_different
	from (
		select split_part(e, ':', 1) from string_to_table(v_expected, ' ') e where e not in ({{ template "shape" }})
		union all
		select p.proname || '()'
		from pg_proc p
		where p.pronamespace = 'pgqueue'::regnamespace and p.proname = any ('{ {{- functionNames -}} }')
		group by p.proname
		having count(*) > 1
	) d (name);
	if v_different is not null then
		raise exception 'schema pgqueue has version {{ .From }} but matches no release; missing or different: %', v_different
			using hint = 'Nothing was changed. Undo any manual changes to these objects. If a development build installed the schema, drain the queue, uninstall it and install again.';
	end if;
end
$$;
{{ end }}
