-- Returns all of a task's wait reasons (see _is_wait) as one array, given its columns waits_for and also_waits_for.
create or replace function pgqueue._waits(p_waits_for text, p_also_waits_for text[])
returns text[]
language sql
immutable
parallel safe
as $$ select array_remove(array_prepend(p_waits_for, p_also_waits_for), null) $$;
