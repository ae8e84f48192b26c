package mutation

// steps are the faults in steps and signals.
var steps = []Mutation{
	{
		Name:  "step saved by a stale attempt",
		Edits: []Edit{{"_hold_steps", " and t.lease_number = p_lease_number", ""}},
		Tests: "TestE1_E3_",
	},
	{
		Name:  "replacement that keeps its idempotency keys",
		Edits: []Edit{{"_replace_tasks", "generation = i.generation, ", ""}},
		Tests: "TestE1_E3_",
	},
	{
		Name:  "signal check dropped while its task runs",
		Edits: []Edit{{"_sweep_steps", " and o.status <> 'RUNNING'", ""}},
		Tests: "TestE5_E6_SignalAtEveryPoint",
	},
}
