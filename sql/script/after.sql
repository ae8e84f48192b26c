{{- /* The steps of after/. A step is unfinished while its function exists. */ -}}

{{- /* The settings make a repair's batch stop at its limit. Without statistics, each would read and sort all remaining rows. */ -}}
{{- define "step function" }}
create or replace function pgqueue.{{ .Function }}(p_position jsonb) returns jsonb language plpgsql
set enable_seqscan = off set enable_bitmapscan = off set jit = off as $step$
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

{{- /* A migration marks its steps as unfinished. */ -}}
{{- define "record steps" }}{{ range .After }}
create function pgqueue.{{ .Function }}(p_position jsonb) returns jsonb language plpgsql as 'begin end';
{{- end }}
{{ end }}

{{- /* The last migration redefines all unfinished steps, including those of an earlier upgrade, to match the new functions. */ -}}
{{- define "define steps" }}{{ range .After }}
do $define$
begin
	if to_regproc('pgqueue.{{ .Function }}') is not null then
{{- template "step function" . }}
	end if;
end
$define$;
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
