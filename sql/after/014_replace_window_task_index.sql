-- Until this step, queries can also use the old index.
begin
	if to_regclass('pgqueue.unique_window_task_id_idx') is not null then
		if to_regclass('pgqueue.unique_window_task_idx') is not null then -- an earlier step builds it, and may not have run
			drop index pgqueue.unique_window_task_idx;
		end if;
		alter index pgqueue.unique_window_task_id_idx rename to unique_window_task_idx;
	end if;
	return null;
end
