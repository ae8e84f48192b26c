\echo Use "alter extension pgqueue update" to load this file. \quit

set local lock_timeout = '{{ lockTimeout }}';
do $$
begin
{{- template "checks" }}
{{- template "owner" }}
end
$$;
{{ .Migrations }}
{{ template "keep rows" }}
