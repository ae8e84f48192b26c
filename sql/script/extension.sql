\echo Use "create extension pgqueue" to load this file. \quit

do $$
begin
{{- template "checks" }}
	if to_regnamespace('pgqueue') is not null then
		raise exception 'schema pgqueue exists already'
			using hint = 'If it holds a pgqueue installation without the extension, keep using pgqueue migrate. Otherwise drop or rename the schema.';
	end if;
end
$$;
create schema pgqueue;
{{ template "version table" . }}
{{ .Migrations }}
{{ template "keep rows" }}
