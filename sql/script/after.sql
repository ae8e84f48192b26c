{{- /* The steps of after/. A step is unfinished while its function exists. */ -}}

{{- define "step function" }}
create or replace function pgqueue.{{ .Function }}(p_position jsonb) returns jsonb language plpgsql as $step$
{{ if .Index -}}
begin
	if to_regclass('pgqueue.{{ .Index }}') is not null then
		drop index pgqueue.{{ .Index }};
	end if;
	create index {{ .Index }} {{ .Text }};
	return null;
end
{{ else }}{{ .Text }}{{ end -}}
$step$;
revoke all on function pgqueue.{{ .Function }} from public;
{{ end }}

{{- define "record steps" }}{{ range .After }}{{ template "step function" . }}{{ end }}{{ end }}

{{- /* Steps that an earlier upgrade left unfinished get the text that fits the new functions. */ -}}
{{- define "refresh steps" }}{{ range .After }}
do $refresh$
begin
	if to_regproc('pgqueue.{{ .Function }}') is not null then
{{- template "step function" . }}
	end if;
end
$refresh$;
{{ end }}{{ end }}

{{- define "run steps" }}{{ range .After }}
do $$
declare
	v_position jsonb;
begin
	if to_regproc('pgqueue.{{ .Function }}') is not null then
		loop
			v_position := pgqueue.{{ .Function }}(v_position);
			exit when v_position is null;
		end loop;
		drop function pgqueue.{{ .Function }};
	end if;
end
$$;
{{ end }}{{ end }}
