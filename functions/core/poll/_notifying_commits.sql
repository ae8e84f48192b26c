{{- /* Polls that wait for longer than this are behind slow commits, not only behind each other. */ -}}
{{- $longWait := "interval '10 ms'" -}}
-- Returns how many transactions of the whole server hold or await the lock that PostgreSQL takes to commit a notification. That is an
-- object lock on database 0. Returns 0 if an administrator has hidden the locks from the schema's owner.
--
-- Workers that one batch fills all notify at once, however idle the lock is otherwise. Each of those polls has written its lease, and
-- counts only if it has waited for long.
create or replace function pgqueue._notifying_commits()
returns integer
language plpgsql
volatile
as $$
declare
	v_long_ago constant timestamptz := pgqueue._now() - {{ $longWait }};
begin
	if not has_function_privilege('pg_lock_status()'::regprocedure, 'execute') then
		return 0;
	end if;
	return (select count(*)::integer from (
		select from pg_lock_status() l
		where l.objid = 0 and l.classid = 'pg_database'::regclass or l.relation = 'pgqueue.lease'::regclass and l.mode = 'RowExclusiveLock'
		group by l.pid
		having every(l.relation is null) or bool_or(l.relation is null and l.waitstart < v_long_ago)) s);
end
$$;
