-- Formats an error text for display in a list and for searching: puts it on one line and removes ANSI escape sequences.
create or replace function pgqueue._error_line(p_error text)
returns text
language sql
immutable
parallel safe
as $$ select regexp_replace(regexp_replace(p_error, E'\\e\\[[0-9;]*[A-Za-z]', '', 'g'), E'[ \\t\\r\\n]{2,}|[\\t\\r\\n]', ' ', 'g') $$;
