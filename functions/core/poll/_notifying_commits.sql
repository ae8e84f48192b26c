-- Returns how many transactions of the whole server hold or await the lock that PostgreSQL takes to commit a notification. That is an
-- object lock on database 0. Returns 0 if an administrator has hidden the locks from the schema's owner.
create or replace function pgqueue._notifying_commits()
returns integer
language plpgsql
volatile
as $$
begin
	if not has_function_privilege('pg_lock_status()'::regprocedure, 'execute') then
		return 0;
	end if;
	return (select count(*)::integer from pg_lock_status() l where l.objid = 0 and l.classid = 'pg_database'::regclass);
end
$$;
