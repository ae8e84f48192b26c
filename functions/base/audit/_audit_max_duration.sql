-- Returns how long after its start an entry of the audit log accepts more calls. Calls that pass the same bulk ID share an entry. Without a
-- limit, a user could reuse an old bulk ID to hide a new action in an entry from long ago.
create or replace function pgqueue._audit_max_duration()
returns interval
language sql
immutable
parallel safe
as $$ select interval '24 hours' $$;
