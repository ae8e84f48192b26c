-- Raises an error if PostgreSQL is calling p_function while it maintains a table or materialized view, for example from an index
-- expression. Such code belongs to the table's owner, but can run in another role's session, often a superuser's or autovacuum's.
-- _authorized_caller checks the session's role, so it would let the table's owner use that role's privileges.
--
-- PostgreSQL calls this state a security-restricted operation, and has no function that reports it. UNLISTEN fails in that state, so this
-- function runs an UNLISTEN as a test. A successful UNLISTEN is rolled back immediately, because the session may be listening on that
-- channel, and because an UNLISTEN would prevent PREPARE TRANSACTION.
create or replace function pgqueue._reject_restricted_operation(p_function text)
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
			message = format(
				'pgqueue.%s may not be called by an index, a materialized view or the like while roles have grants for single namespaces',
				p_function),
			hint = 'The calling role cannot be determined in this context.';
end
$$;
