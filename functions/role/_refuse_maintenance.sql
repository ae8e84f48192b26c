-- Refuses a call that PostgreSQL makes while it maintains a table or a materialized view, from an index expression for instance. Such code runs as
-- the table's owner in the session of somebody else, often a superuser's or autovacuum's, and must not get that session's rights here.
-- PostgreSQL does not tell when that is so, but it refuses UNLISTEN then. Else the UNLISTEN is taken back at once: the session may listen, and a
-- transaction that has one can't be prepared.
create or replace function pgqueue._refuse_maintenance(p_function text)
returns void
language plpgsql
volatile
as $$
begin
	unlisten "pgqueue";
	raise exception 'taken back';
exception
	when raise_exception then
		null;
	when insufficient_privilege then
		raise exception using errcode = '42501',
			message = format('pgqueue.%s may not be called by an index, a materialized view or the like while roles have grants for single namespaces', p_function),
			hint = 'The calling role cannot be determined in this context.';
end
$$;
