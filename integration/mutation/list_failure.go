package mutation

// failureTasks lists mutations of failure tasks, which are enqueued when another task fails permanently (see _enqueue_failure_tasks), and
// of the backoff that a failed task passes to the next task with its active key (see _inherit_backoff).
var failureTasks = []Mutation{
	{
		Name:  "late success after a failure task",
		Edits: []Edit{{"_enqueue_failure_tasks", " + (t.status = 'LOST')::integer", ""}},
		Tests: "TestH1_",
	},
	{
		Name:  "failure task of a task that was only prefetched",
		Edits: []Edit{{"hand_back", ", p_unstarted => true", ""}},
		Tests: "TestH1_",
	},
	{
		Name:  "no failure task after a snooze and a prefetch",
		Edits: []Edit{{"_end_tasks", "when t.status = 'RUNNING' and not p_unstarted then true", "when false then true"}},
		Tests: "TestH1_",
	},
	{
		Name:  "second failure task without a run",
		Edits: []Edit{{"_withdraw_failure_task", "set has_run = false", "set has_run = t.has_run"}},
		Tests: "TestH1_",
	},
	{
		Name:  "follower without the backoff",
		Edits: []Edit{{"_inherit_backoff", "greatest(t.run_after, v_until)", "t.run_after"}},
		Tests: "TestF8_",
	},
}
