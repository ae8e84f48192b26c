{{- /* The variable p_template as an array: text, path, text, ..., text. */ -}}
{{- define "parts of template" }}string_to_array(replace(p_template, '}', '{'), '{'){{ end -}}

-- Puts a backslash before each backslash and each p_separator in a value of a key template.
create or replace function pgqueue._escape_value(p_value text, p_separator text)
returns text
language sql
immutable
parallel safe
as $$ select replace(replace(p_value, E'\\', E'\\\\'), p_separator, E'\\' || p_separator) $$;
