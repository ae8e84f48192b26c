-- Replaces task_claim_idx with the index that 011_index_lane.sql built, which adds the column lane (see _lane). Until this step runs,
-- claims can use the old index and filter its rows by lane.
begin
	if to_regclass('pgqueue.task_lane_idx') is not null then
		drop index pgqueue.task_claim_idx;
		alter index pgqueue.task_lane_idx rename to task_claim_idx;
	end if;
	return null;
end
