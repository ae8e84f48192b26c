-- Replaces schedule_due_idx with the partial index that 014_index_schedule_due.sql built. Until this step runs, queries can use either
-- index.
begin
	if to_regclass('pgqueue.schedule_active_idx') is not null then
		drop index pgqueue.schedule_due_idx;
		alter index pgqueue.schedule_active_idx rename to schedule_due_idx;
	end if;
	return null;
end
