-- Returns false if an administrator has hidden pg_locks from the schema's owner, which _diagnose_privileges reports. Privileges are checked
-- when a statement starts, so call this in an earlier statement than the one that names the view.
create or replace function pgqueue._can_read_locks()
returns boolean
language sql
stable
parallel safe
as $$
select has_any_column_privilege('pg_locks', 'select') and has_function_privilege('pg_lock_status()', 'execute')
$$;
