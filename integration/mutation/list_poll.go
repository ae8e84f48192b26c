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
		Edits: []Edit{{"_waiter_change", "then 'pass' else 'take' end", "then null else 'take' end"}},
		Tests: "TestL35_PeersTakeTurns",
	},
	{
		Name:  "burst that wakes nobody else",
		Edits: []Edit{{"_wake_peers", "return p_queues;", "return null;"}},
		Tests: "TestL35_FullWorkerPassesItsTurn",
	},
	{
		Name:  "late notification that is not passed on",
		Edits: []Edit{{"_update_waiters", "c.max_tasks = 0 and v_change is null", "false"}},
		Tests: "TestL35_FullWorkerPassesItsTurn",
	},
	{
		Name:  "timer that is not handed over",
		Edits: []Edit{{"_wake_peers", "c.now, v_first)", "c.now, null)"}},
		Tests: "TestL19_L35_",
	},
	{
		Name:  "waiter that runs out",
		Edits: []Edit{{"_waiter_change", "then 'extend'", "then null"}},
		Tests: "TestL35_WaiterLasts",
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
