-- Given the PG_EXCEPTION_CONTEXT of a lock timeout, returns whether the statement was waiting for a row that another transaction wrote,
-- rather than for a table lock or a relation extension lock. Only in a wait for a row does the first line of the context contain a ctid,
-- such as "(0,7)". From PostgreSQL 19 on, a line about the lock may come first, so a ctid in the second line counts too.
create or replace function pgqueue._waited_for_row(p_context text)
returns boolean
language sql
immutable
parallel safe
as $$ select p_context ~ '^([^\n"]*\n)?[^\n"]*\(\d+,\d+\)' $$;
