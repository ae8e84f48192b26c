-- Sets the replica identity of task_live to FULL if a publication needs it (see _root_publications). pgqueue does not use FULL otherwise,
-- because FULL makes every update also write the old row to the WAL.
--
-- Returns false only if the change is needed but the table could not be locked. The caller must then postpone archiving. Archiving deletes
-- rows from task_live, and without FULL the subscriber could not apply those deletes and would keep the rows.
create or replace function pgqueue._ensure_replica_identity()
returns boolean
language plpgsql
volatile
as $$
declare
	v_lock_timeout text;
begin
	perform from pgqueue._root_publications();
	if not found then
		return true;
	end if;
	-- Leave the replica identity unchanged in two cases: on Citus, and if a publication has a column list for task_live or its parent
	-- table. With a column list and the identity FULL, PostgreSQL would reject every update of the table. In both cases, pgqueue.diagnose
	-- warns the operator that the publication needs the identity FULL.
	if pgqueue._distributed()
		or exists (select from pgqueue._publication_limits() l where l.listed is not null and l.id::text ~ E'\\.task(_live)?$') then
		return true;
	end if;
	v_lock_timeout := current_setting('lock_timeout');
	begin
		perform pgqueue._set_lock_timeout('50ms');
		alter table pgqueue.task_live replica identity full;
		perform pgqueue._set_lock_timeout(v_lock_timeout);
	exception when lock_not_available or object_in_use then
		return false;
	end;
	return true;
end
$$;
