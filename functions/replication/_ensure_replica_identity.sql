-- Gives task_live the replica identity FULL if a publication needs it (_root_publications). It is not the default, because every update
-- then also logs the old row. Returns false if the table was busy: archiving must then wait, or the subscriber would keep the old rows.
create or replace function pgqueue._ensure_replica_identity()
returns boolean
language plpgsql
volatile
as $$
declare
	v_lock_timeout text;
begin
	if not exists (select from pgqueue._root_publications()) then
		return true;
	end if;
	-- With a column list, PostgreSQL would reject every update. diagnose reports this case.
	if pgqueue._distributed()
		or exists (select from pgqueue._publication_limits() l where l.listed is not null and l.id::text ~ '\.task(_live)?$') then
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
