package mutation

// polling lists mutations of the code that lets a fleet share its waiting and its maintenance jobs.
var polling = []Mutation{
	{
		Name:  "empty claim that locks its lease",
		Edits: []Edit{{"_claim_queue", "if not (v_due and v_claimable) then", "if false then"}},
		Tests: "TestL34_",
	},
	{
		Name:  "waiter that never passes its turn",
		Edits: []Edit{{"_waiter_change", "return 'rotate';", "return null;"}},
		Tests: "TestL35_PeersTakeTurns",
	},
	{
		Name:  "burst that wakes nobody else",
		Edits: []Edit{{"_wake_waiter", "return array[p_queue];", "return null;"}},
		Tests: "TestL35_FullWorkerPassesItsTurn",
	},
	{
		Name:  "late notification that is not passed on",
		Edits: []Edit{{"_update_waiters", "p_state in ('busy', 'away') or", "v_change = 'leave' or"}},
		Tests: "TestL35_FullWorkerPassesItsTurn",
	},
	{
		Name:  "timer that is not handed over",
		Edits: []Edit{{"_wake_waiter", "c.now, v_due)", "c.now, null)"}},
		Tests: "TestL19_L35_",
	},
	{
		Name:  "timer from a search that stopped at its limit",
		Edits: []Edit{{"_screen_claim", "if v_try > 1 or ", "if "}},
		Tests: "TestL19_NextPollAfterSecondSearch",
	},
	{
		Name:  "skipped task that wakes nobody else",
		Edits: []Edit{{"_screen_claim", "v_try > 1 or c.yielding", "v_try > 1"}},
		Tests: "TestL35_SkippedTaskWakesNextWaiter",
	},
	{
		Name:  "suspect that wakes nobody else",
		Edits: []Edit{{"_screen_claim", " or c.suspect_floor is not null", ""}},
		Tests: "TestL35_SuspectThatIsLeftWakesNextWaiter",
	},
	{
		Name:  "waiter that runs out",
		Edits: []Edit{{"_waiter_change", "then 'extend'", "then null"}},
		Tests: "TestL35_WaiterLasts",
	},
	{
		Name:  "open transaction that nobody watches",
		Edits: []Edit{{"_update_watch", "pgqueue._has_open_writers(c.namespace, c.queues)", "false"}},
		Tests: "TestL35_OpenTransactionIsWatched",
	},
	{
		Name:  "old snapshot that decides whom to wake",
		Edits: []Edit{{"_was_replaced", "<> p_ctid", "is null"}},
		Tests: "TestL35_OldSnapshot",
	},
	{
		Name:  "retry that wakes nobody",
		Edits: []Edit{{"_end_tasks", "if v_queues is not null then", "if false then"}},
		Tests: "TestL35_FailedAttemptWakesAWorker",
	},
	{
		Name:  "reclaimed task that wakes nobody",
		Edits: []Edit{{"_end_tasks", "if v_queues is not null then", "if not p_fence then"}},
		Tests: "TestL35_Reclaimed",
	},
	{
		Name:  "dead worker that gets its turn back",
		Edits: []Edit{{"_next_waiter", "(l.id = any (p_absent)) is not true and l.id <", "l.id <"}},
		Tests: "TestL35_PeersTakeTurns",
	},
	{
		Name:  "lone waiter that runs out",
		Edits: []Edit{{"_waiter_change", "p_served and w.since is not null then", "p_served and w.since is null then return null; elsif p_served then"}},
		Tests: "TestL35_LoneWorker",
	},
	{
		Name:  "resumed queue without a watch",
		Edits: []Edit{{"resume_queue", "when not v_open", "when true"}},
		Tests: "TestL35_OpenTransaction",
	},
	{
		Name:  "full polling worker that wakes no successor",
		Edits: []Edit{{"_relieve_paced_waiter", "if v_next.since is not null then", "if false then"}},
		Tests: "TestL35_WakeModel",
	},
	{
		Name:  "polling that ends in the first queue only",
		Edits: []Edit{{"_pass_paced_turn", "array_remove(c.queues, p_queue)", "'{}'"}},
		Tests: "TestL45_WorkersPoll",
	},
	{
		Name:  "full worker that trusts a frozen standby",
		Edits: []Edit{{"_relieve_paced_waiter", "v_due <= c.now - v_turn.next_poll or ", ""}},
		Tests: "TestL35_L45_FullPollingWorker",
	},
	{
		Name:  "polling that never wears off",
		Edits: []Edit{{"_update_pace", "p.patience - 0.02 *", "p.patience - 0 *"}},
		Tests: "TestL45_NotificationsReturn",
	},
	{
		Name:  "manual retry that wakes nobody",
		Edits: []Edit{{"retry", "if v_queue is not null then", "if false then"}},
		Tests: "TestL35_EveryCall",
	},
	{
		Name:  "timer for another type's task",
		Edits: []Edit{{"_rest_of_queue", "then t.run_after else '-infinity'", "then t.run_after else t.run_after"}},
		Tests: "TestL19_NextPoll",
	},
	{
		Name:  "step that counts all earlier ones",
		Edits: []Edit{{"_add_step", "(v_recount or", "(true or"}},
		Tests: "TestE1_StepReads",
	},
	{
		Name:  "total size without the earlier steps",
		Edits: []Edit{{"_add_step", "l.total_bytes + v_bytes", "v_bytes"}},
		Tests: "TestE1_TotalSize",
	},
	{
		Name:  "poll that visits every queue",
		Edits: []Edit{{"_update_waiters", "pgqueue._queues_to_check(c, v_me, p_state)", "c.queues"}},
		Tests: "TestL36_",
	},
	{
		Name:  "job that is never taken over",
		Edits: []Edit{{"_overdue_jobs", "j.in_time is not true", "j.in_time is null"}},
		Tests: "TestM8_OneRunnerPerJob",
	},
}
