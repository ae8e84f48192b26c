package mutation

// batchHandlers lists mutations of claiming and reclaiming batches.
var batchHandlers = []Mutation{
	{
		Name:  "partial batch that does not wait",
		Edits: []Edit{{"claim", "v_stop_at := v_max;", ""}},
		Tests: "TestY2_",
	},
	{
		Name:  "crash that costs a whole batch its attempts",
		Edits: []Edit{{"_reap_tasks", "o.name = any (p_lease.batch_names)", "false"}},
		Tests: "TestY4_Poison",
	},
	{
		Name:  "suspects in a batch with new tasks",
		Edits: []Edit{{"_separate_suspects", "case when complete then v_unclaimed end", "null"}},
		Tests: "TestY4_Poison",
	},
}
