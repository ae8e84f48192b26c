package mutation

// combined lists mutations of crash recovery and of the interactions between features.
var combined = []Mutation{
	{
		Name:  "replacement that drops the request's group",
		Edits: []Edit{{"_replace_tasks", "v_waits || pgqueue._group_wait(v_row.id, v_row.awaits)", "v_waits"}},
		Tests: "TestF7_",
	},
	{
		Name:  "superseded member that counts as failed",
		Edits: []Edit{{"_end_tasks", "superseded_by = i.follower", "superseded_by = null"}},
		Tests: "TestF2_Superseded",
	},
	{
		Name:  "revival that erases the start time",
		Edits: []Edit{{"_revive", "coalesce(v_due, t.run_after)", "v_now"}},
		Tests: "TestG12_",
	},
	{
		Name:  "reused member that can be deleted during the join",
		Edits: []Edit{{"_pin_tasks", " for key share", ""}},
		Tests: "TestG9_Outcomes",
	},
	{
		Name:  "release from the snapshot of the seal",
		Edits: []Edit{{"seal_group", "'on', true", "'off', true"}},
		Tests: "TestG2_EveryJoin",
	},
	{
		Name:  "cycle through untracked members not seen",
		Edits: []Edit{{"_memberships", "'PENDING', 'UNTRACKED',", "'PENDING',"}},
		Tests: "TestG14_Cycles",
	},
	{
		Name:  "maintain that wakes nothing",
		Edits: []Edit{{"maintain", "pgqueue.wake_step(n, v_steps, v_time_limit - (pgqueue._now() - v_began)) = interval '0'", "false"}},
		Tests: "TestG14_NoMaintenance",
	},
	{
		Name:  "cascade without a budget",
		Edits: []Edit{{"_on_ended", "200 + 2 *", "20000 + 2 *"}},
		Tests: "TestG13_Bounded",
	},
	{
		Name:  "starts dated by an earlier period",
		Edits: []Edit{{"_read_rates", " and least(o.started_at, o.last_at) > p.start", ""}},
		Tests: "TestS14_Shortened",
	},
	{
		Name:  "last attempt that is prefetched",
		Edits: []Edit{{"_unsafe_to_prefetch", "::integer >= t.max_attempts", "::integer < 0"}},
		Tests: "TestL17_Prefetch",
	},
	{
		Name:  "suspects that run together",
		Edits: []Edit{{"_reap_tasks", "p_crash_limits => v_limits", "p_crash_limits => null"}},
		Tests: "TestL18_",
	},
	{
		Name:  "former suspect that still counts",
		Edits: []Edit{{"_running_suspects", " and t.crash_limit is not null", ""}},
		Tests: "TestL18_Former",
	},
	{
		Name:  "timer that ignores low priorities",
		Edits: []Edit{{"_find_ranges", "t.priority < h.priority", "t.priority < h.priority and t.priority >= 0"}},
		Tests: "TestL19_NextDue",
	},
	{
		Name:  "cleanup that deletes outside the subtransaction of its locks",
		Edits: []Edit{{"_run_batch", "v_count > 0 and not p_isolate", "false"}},
		Tests: "TestM7_CleanupLeavesNoMultixacts",
	},
	{
		Name:  "window linked to a deleted holder",
		Edits: []Edit{{"_handle_duplicate", "if not found then -- the holder", "if false then -- the holder"}},
		Tests: "TestWindowIsNotLinkedToADeletedHolder",
	},
	{
		Name:  "batch forgets the policy of a deleted holder",
		Edits: []Edit{{"_batch_duplicates", "s.holder_policy_hash <> (p_requests[s.ordinal]).policy_hash", "false"}},
		Tests: "TestBatchReportsDriftFromADeletedHolder",
	},
	{
		Name:  "lease number without the timeline",
		Edits: []Edit{{"_next_lease_number", " + p_timeline % 8", ""}},
		Tests: "TestL20_",
	},
	{
		Name:  "batch that ignores an earlier item's task for a window's receipt",
		Edits: []Edit{{"_batch_duplicates", "over (partition by i.lock_key order by i.ordinal)", "over (partition by i.ordinal)"}},
		Tests: "TestB1_ReplayAfterNewHolder",
	},
	{
		Name:  "batch whose window keeps its old task",
		Edits: []Edit{{"_take_windows", "set task_id = excluded.task_id, ", "set "}},
		Tests: "TestB1_ExpiredWindow",
	},
}
