-- Reads one of the settings of set_audit_context, or returns null. It truncates the value, because a session can also SET it directly.
create or replace function pgqueue._audit_setting(p_name text, p_max_length integer)
returns text
language sql
stable
parallel safe
as $$ select left(nullif(current_setting('pgqueue.' || p_name, true), ''), p_max_length) $$;
