-- Until this step, claims can use the old index, in which lane is a filter.
begin
	if to_regclass('pgqueue.task_lane_idx') is not null then
		drop index pgqueue.task_claim_idx;
		alter index pgqueue.task_lane_idx rename to task_claim_idx;
	end if;
	return null;
end
