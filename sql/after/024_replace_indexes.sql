-- Until this step, queries can also use the old indexes.
begin
	if to_regclass('pgqueue.task_cancel_idx') is not null then
		drop index pgqueue.task_cancel_idx;
	end if;
	if to_regclass('pgqueue.task_history_superseded_idx') is not null then
		drop index pgqueue.task_history_superseded_idx;
	end if;
	return null;
end
