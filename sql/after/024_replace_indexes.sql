-- Drops the indexes that 024_index_expiry.sql and 024_index_unretried.sql replace. Until this step runs, queries can use the old or the new
-- ones.
begin
	if to_regclass('pgqueue.task_cancel_idx') is not null then
		drop index pgqueue.task_cancel_idx;
	end if;
	if to_regclass('pgqueue.task_history_superseded_idx') is not null then
		drop index pgqueue.task_history_superseded_idx;
	end if;
	return null;
end
