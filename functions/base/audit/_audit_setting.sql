-- Returns the setting pgqueue.<p_name>, such as the actor from set_audit_context, or null if it is unset or empty. It truncates the value
-- to p_max_length characters, because a session can bypass the length checks of set_audit_context with SET.
create or replace function pgqueue._audit_setting(p_name text, p_max_length integer)
returns text
language sql
stable
parallel safe
as $$ select left(nullif(current_setting('pgqueue.' || p_name, true), ''), p_max_length) $$;
