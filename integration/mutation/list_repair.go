package mutation

// repairs lists mutations of the functions with which an operator changes, copies or pauses tasks, or deletes signals.
var repairs = []Mutation{
	{
		Name:  "repair that ignores the searched state",
		Edits: []Edit{{"_check_match", "cardinality(v_unmatched) > 0", "false"}},
		Tests: "TestQ38_",
	},
	{
		Name:  "remedy that leaves its queue",
		Edits: []Edit{{"_diagnose_queues", "'queue', s.queue, 'task_names'", "'task_names'"}},
		Tests: "TestQ39_",
	},
	{
		Name:  "cancellation that takes the children of failure tasks",
		Edits: []Edit{{"_without_failure_tasks", "e.kind = 'child'", "false"}},
		Tests: "TestQ35_",
	},
	{
		Name:  "replaced task compensated although it never started",
		Edits: []Edit{{"_enqueue_failure_tasks", "t.replaced_by is null", "true"}},
		Tests: "TestQ41_",
	},
	{
		Name:  "edit that changes a key",
		Edits: []Edit{{"_resolve_edit", "v_key is not null", "false"}},
		Tests: "TestQ40_",
	},
	{
		Name:  "moved task hidden from claim positions",
		Edits: []Edit{{"change_tasks", "requeued_at = v_now", "requeued_at = t.requeued_at"}},
		Tests: "TestQ12_Q13_",
	},
	{
		Name:  "moved outcome counted in the new queue",
		Edits: []Edit{{"change_tasks", "(o.status = 'READY' or o.counted)", "true"}, {"change_tasks", "and v_due is null);", "and false);"}},
		Tests: "TestQ12_Q13_",
	},
	{
		Name:  "copy at the end of its sequence",
		Edits: []Edit{{"_kept_positions", "e on e.key = s.key", "e on false"}},
		Tests: "TestQ14_",
	},
	{
		Name:  "repair that replaces a newer payload",
		Edits: []Edit{{"_supersede", "p_request.requested_at is not null", "false"}},
		Tests: "TestQ52_",
	},
	{
		Name:  "import that passes the window of a copied task",
		Edits: []Edit{{"_resolve_import", "and not v_original.continued", ""}},
		Tests: "TestQ51_",
	},
	{
		Name:  "replacement that overtakes the failure task",
		Edits: []Edit{{"_failure_tasks_to_await", "coalesce(t.failure_task_id, m.task_id)", "t.failure_task_id"}},
		Tests: "TestQ51_ReplaceOriginals",
	},
	{
		Name:  "correction that ties with its original",
		Edits: []Edit{{"_copy_request", "::timestamptz + interval '1 microsecond'", "::timestamptz"}},
		Tests: "TestQ52_CorrectionWinsInEveryRound",
	},
	{
		Name:  "bulk retry beside the holder",
		Edits: []Edit{{"_explain_duplicates", "case when d.holder_id is not null then", "case when false then"}},
		Tests: "TestQ56_Model",
	},
	{
		Name:  "set-based retry of duplicates",
		Edits: []Edit{{"retry_many", "retry_many.skip_duplicates is not false", "false"}},
		Tests: "TestQ38_SetBasedCallsEqualSingleCalls",
	},
	{
		Name:  "set-based retry keeps the keys of skipped tasks",
		Edits: []Edit{{"retry_many", "v_unused.ids is not null", "false"}},
		Tests: "TestQ38_SetBasedCallsEqualSingleCalls",
	},
	{
		Name:  "set-based retry of members",
		Edits: []Edit{{"_simple_retries", "where u.id not in (select unnest(v_related))", ""}},
		Tests: "TestQ38_SetBasedCallsEqualSingleCalls",
	},
	{
		Name:  "set-based discard loses uncounted outcomes",
		Edits: []Edit{{"discard_many", "v_namespace, v_finished, null", "v_namespace, null, null"}},
		Tests: "TestQ38_SetBasedCallsEqualSingleCalls",
	},
	{
		Name:  "archived tasks stay counted as FAILED",
		Edits: []Edit{{"_discard_archived", "(g.status, -g.tasks)", "(g.status, 0)"}},
		Tests: "TestQ38_SetBasedCallsEqualSingleCalls",
	},
	{
		Name:  "bulk retry of the oldest task of a key",
		Edits: []Edit{{"_newer_requests", "r.payload_time desc, r.id desc", "r.payload_time, r.id"}},
		Tests: "TestQ56_Model",
	},
	{
		Name:  "newest payload skipped for an older holder",
		Edits: []Edit{{"_newer_requests", "array_agg(t.latest)", "array_agg(false)"}},
		Tests: "TestQ56_Model",
	},
	{
		Name:  "child skipped although a parent needs it",
		Edits: []Edit{{"_explain_duplicates", "having bool_and(", "having bool_or("}},
		Tests: "TestQ56_SkipsDuplicates",
	},
	{
		Name:  "keyed child skipped with its parent",
		Edits: []Edit{{"_explain_duplicates", " and c.lock_key is null", ""}},
		Tests: "TestQ56_KeyedChildrenThatSpawnEachOther",
	},
	{
		Name:  "original retried beside its discarded copy",
		Edits: []Edit{{"_explain_duplicates", "v_next, p_task_ids) c", "v_next, null) c"}},
		Tests: "TestQ56_CopiedTasks",
	},
	{
		Name:  "awaited duplicate skipped silently",
		Edits: []Edit{{"_explain_duplicates", "e.kind = 'child' and v_replacements ? e.task_id::text", "e.kind = 'child'"}},
		Tests: "TestQ56_WarnsOfAwaitedDuplicates",
	},
	{
		Name:  "child of a duplicate discarded",
		Edits: []Edit{{"_explain_duplicates", "when d.keyless then 'this child", "when false then 'this child"}},
		Tests: "TestQ56_ChildOfDuplicate",
	},
	{
		Name:  "member revives a duplicate through another task",
		Edits: []Edit{{"_explain_duplicates", " or v_reviving ? e.task_id::text", ""}},
		Tests: "TestQ56_SkipsDuplicates",
	},
	{
		Name:  "pruned successor forgotten",
		Edits: []Edit{{"_delete_archived", "v_succeeded, true", "null, true"}},
		Tests: "TestQ56_DeletedSuccessor",
	},
	{
		Name: "older task taken for a successor",
		Edits: []Edit{
			{"_record_successors", "and o.requested_at <= n.requested_at", ""}, {"_record_successors", "o.task_id < n.task_id", "true"},
		},
		Tests: "TestQ56_DeletedSuccessor",
	},
	{
		Name:  "duplicate of a discarded task discarded",
		Edits: []Edit{{"list_duplicates", " and o.status <> 'DISCARDED'", ""}},
		Tests: "TestQ56_ListsOnlyWhatIsSafeToDiscard",
	},
	{
		Name:  "claims ignore pauses",
		Edits: []Edit{{"_on_claimed", "if c.screened and cardinality(c.tasks) > 0 then", "if false then"}},
		Tests: "TestQ15_",
	},
	{
		Name:  "task left waiting for an ended pause",
		Edits: []Edit{{"_sweep_pauses", "if s.searching and not v_unfinished then", "if false then"}},
		Tests: "TestRepairsBesideOpenTransactions",
	},
	{
		Name:  "deleted signal keeps its wait decided",
		Edits: []Edit{{"_delete_signal", "and s.kind = 'SIGNAL'", "and false"}},
		Tests: "TestQ17_",
	},
}
