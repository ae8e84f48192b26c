-- Given the PG_EXCEPTION_CONTEXT of a lock timeout, returns whether the statement was waiting for a row that another transaction wrote,
-- rather than for a table lock or a relation extension lock. Only in a wait for a row does the first line of the context contain a ctid,
-- such as "(0,7)". From PostgreSQL 19 on, a line about the lock may come first, so a ctid in the second line counts too.
--
-- Only the first session that waits for a locked row gets that context. It holds a tuple lock, for which later sessions wait, and their
-- context is that of any other lock. So a wait also counts as one for a row if some session holds a tuple lock on a key or a task. That
-- may be a coincidence, so the test is left out if p_timeout, the value of lock_timeout, is short enough to end a wait for an extension
-- lock. Callers then try again with a longer timeout. If the locks are hidden, any such longer wait counts.
create or replace function pgqueue._waited_for_row(p_context text, p_timeout interval)
returns boolean
language plpgsql
volatile
as $$
begin
	if p_context ~ E'^([^\\n"]*\\n)?[^\\n"]*\\(\\d+,\\d+\\)' then
		return true;
	elsif p_timeout < interval '16 milliseconds' then
		return false;
	elsif not pgqueue._can_read_locks() then
		return true;
	end if;
	return exists (
		select from pg_locks l
		where l.locktype = 'tuple' and l.database = (select d.oid from pg_database d where d.datname = current_database())
			and l.relation in ('pgqueue.unique_window'::regclass, 'pgqueue.unique_lock'::regclass, 'pgqueue.sequence_lock'::regclass,
				'pgqueue.task_live'::regclass));
end
$$;
