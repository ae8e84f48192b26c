package mutation

// failureTasks lists mutations of failure tasks, and of the backoff that a LATEST follower inherits from the failed task that it replaces.
var failureTasks = []Mutation{
	{
		Name:  "late success after a failure task",
		Edits: []Edit{{"_enqueue_failure_tasks", " + (t.status = 'LOST')::integer", ""}},
		Tests: "TestH1_",
	},
	{
		Name:  "follower without the backoff",
		Edits: []Edit{{"_inherit_backoff", "greatest(t.run_after, v_until)", "t.run_after"}},
		Tests: "TestF8_",
	},
}
