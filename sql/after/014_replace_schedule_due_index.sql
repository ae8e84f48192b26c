-- Until this step, queries can also use the old index, which has no predicate.
begin
	if to_regclass('pgqueue.schedule_active_idx') is not null then
		drop index pgqueue.schedule_due_idx;
		alter index pgqueue.schedule_active_idx rename to schedule_due_idx;
	end if;
	return null;
end
