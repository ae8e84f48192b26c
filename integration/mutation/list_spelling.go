package mutation

// spellings lists mutations of the spellings of template keys, and of former templates.
var spellings = []Mutation{
	{
		Name:  "template that forgets a plain active key",
		Edits: []Edit{{"_respell_keys", "pgqueue._spelling_in_use(p_namespace, r, p_type, 'active_key')", "null"}},
		Tests: "TestD16_EveryCall",
	},
	{
		Name:  "plain key that answers other values",
		Edits: []Edit{{"_spelling_in_use", "(v_stored.key_values <> v_spellings[1]) is not true", "true"}},
		Tests: "TestD17_WindowOfDeletedTask",
	},
	{
		Name:  "window that is known only by its fingerprint",
		Edits: []Edit{{"_key_values", "(p_taken_at < v_since) is not true", "true"}},
		Tests: "TestD17_WindowOfDeletedTask",
	},
	{
		Name:  "task that is created under the plain key",
		Edits: []Edit{{"_enqueue_respelled", "v_receipt.disposition = 'CREATED'", "false"}},
		Tests: "TestD17_NextTask",
	},
	{
		Name:  "batch that creates a task under the plain key",
		Edits: []Edit{{"_batch_own_spellings", "if v_free is null then", "if true then"}},
		Tests: "TestD17_NextTask",
	},
	{
		Name:  "request that passes an uncommitted follower",
		Edits: []Edit{{"_spelling_in_use", "if v_stored.key = v_key then", "if v_stored.key = v_key or not v_stored.held then"}},
		Tests: "TestD17_UncommittedFollower",
	},
	{
		Name:  "ambiguous key that is not reported",
		Edits: []Edit{{"_find_key", "v_values[1] <> any (v_values)", "false"}},
		Tests: "TestD16_AmbiguousKey",
	},
	{
		Name:  "search that returns the tasks of other values",
		Edits: []Edit{{"_tasks_of_key", "array_remove(p_task_ids, v_task.id)", "p_task_ids"}},
		Tests: "TestD16_AmbiguousKey",
	},
	{
		Name:  "former template that is accepted for ever",
		Edits: []Edit{{"_former_keys", "::bigint = p_release", "::bigint > 0"}},
		Tests: "TestD18_",
	},
}
