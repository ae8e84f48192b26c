-- How long after its start an audit entry accepts more calls. Without a limit, a role could hide an action in one of its old entries.
create or replace function pgqueue._audit_max_duration()
returns interval
language sql
immutable
parallel safe
as $$ select interval '24 hours' $$;
