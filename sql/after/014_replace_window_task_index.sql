-- Replaces unique_window_task_idx with the index that 014_index_window_task.sql built. Until this step runs, queries can use either index.
begin
	if to_regclass('pgqueue.unique_window_task_id_idx') is not null then
		if to_regclass('pgqueue.unique_window_task_idx') is not null then -- missing if 006_index_window_task.sql has not run
			drop index pgqueue.unique_window_task_idx;
		end if;
		alter index pgqueue.unique_window_task_id_idx rename to unique_window_task_idx;
	end if;
	return null;
end
