-- Given the PG_EXCEPTION_CONTEXT of a lock timeout, returns whether the wait was for a row that another transaction wrote, as opposed to a
-- table or relation extension lock. Only for a row does the context's first line contain a ctid such as "(0,7)". From PostgreSQL 19 on, a
-- line about the lock may come first, so the second line is accepted too.
create or replace function pgqueue._waited_for_row(p_context text)
returns boolean
language sql
immutable
parallel safe
as $$ select p_context ~ '^([^\n"]*\n)?[^\n"]*\(\d+,\d+\)' $$;
