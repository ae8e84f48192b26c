package mutation

// steps lists mutations of steps and signals.
var steps = []Mutation{
	{
		Name:  "step saved by a stale attempt",
		Edits: []Edit{{"_lock_for_steps", " and t.lease_number = p_lease_number", ""}},
		Tests: "TestE1_E3_",
	},
	{
		Name:  "replacement that keeps its idempotency keys",
		Edits: []Edit{{"_replace_tasks", "generation = i.generation, ", ""}},
		Tests: "TestE1_E3_",
	},
	{
		Name:  "signal kept for a changed payload",
		Edits: []Edit{{"_replace_tasks", "pgqueue._comparable(t.payload) = pgqueue._comparable(coalesce(i.payload, 'null'))", "true"}},
		Tests: "TestE3_E5_",
	},
	{
		Name:  "follower released without its signals",
		Edits: []Edit{{"_release_followers", "continue when not pgqueue._pass_signals", "perform pgqueue._pass_signals"}},
		Tests: "TestE3_E5_",
	},
	{
		Name:  "step error shown to clients that did not ask",
		Edits: []Edit{{"get_checkpoint", " and (s.state <> 'FAILED' or get_checkpoint.errors)", ""}},
		Tests: "TestE8_",
	},
	{
		Name:  "signal closed by a wait for any signal",
		Edits: []Edit{{"send_signal", " filter (where s.signals is null)", ""}},
		Tests: "TestE9_",
	},
	{
		Name:  "wait timed out by run_now beside a sleep",
		Edits: []Edit{{"run_now", ", p_only_sleeps => true", ""}},
		Tests: "TestE7_RunNow",
	},
	{
		Name:  "signal check dropped while its task runs",
		Edits: []Edit{{"_sweep_steps", " and o.status <> 'RUNNING'", ""}},
		Tests: "TestE5_E6_SignalAtEveryPoint",
	},
	{
		Name:  "child's end missed by a parent that is being suspended",
		Edits: []Edit{{"_wake_parent", "perform pgqueue._defer_step_check(p_namespace, v_parent_id);", ""}},
		Tests: "TestE13_ChildEndsAtEveryPoint",
	},
	{
		Name:  "wait for children that forgets their states",
		Edits: []Edit{{"list_children", "s.result -> 'others'", "null::jsonb"}},
		Tests: "TestE12_E16_",
	},
	{
		Name:  "children spawned by a worker that may not enqueue",
		Edits: []Edit{{"spawn_children", "perform pgqueue._require_producer(v_namespace);", ""}},
		Tests: "TestE12_E16_",
	},
}
