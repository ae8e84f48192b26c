package mutation

// archiving lists mutations of the code that archives tasks as they complete.
var archiving = []Mutation{
	{
		Name:  "completion archives without being asked",
		Edits: []Edit{{"complete_many", "if complete_many.archive and ", "if "}},
		Tests: "TestM9_BatchesThatAreNotArchived",
	},
	{
		Name:  "completion archives a small batch",
		Edits: []Edit{{"complete_many", ">= pgqueue._min_archive_batch()", "> 0"}},
		Tests: "TestM9_BatchesThatAreNotArchived",
	},
	{
		Name:  "completion archives while cleanup is deferred",
		Edits: []Edit{{"_can_archive", "if pgqueue._cleanup_deferred(p_namespace) then", "if false then"}},
		Tests: "TestM9_BatchesThatAreNotArchived",
	},
	{
		Name:  "completion fails with the history's insert",
		Edits: []Edit{{"complete_many", " or integrity_constraint_violation", ""}},
		Tests: "TestM9_BatchesThatAreNotArchived",
	},
	{
		Name:  "completion fails while the history is locked",
		Edits: []Edit{{"complete_many", "or lock_not_available then", "then"}},
		Tests: "TestM9_BatchesThatAreNotArchived",
	},
	{
		Name:  "completion archives under an outdated lease number",
		Edits: []Edit{{"_complete_and_delete", " and t.lease_number = u.lease_number", ""}},
		Tests: "TestM9_TasksThatAreNotArchived",
	},
	{
		Name:  "completion archives a settled task",
		Edits: []Edit{{"_complete_and_delete", "p_archive and t.status = 'RUNNING'", "p_archive"}},
		Tests: "TestM9_TasksThatAreNotArchived",
	},
	{
		Name:  "completion archives a large task",
		Edits: []Edit{{"_complete_and_delete", "<= 8192", "> 0"}},
		Tests: "TestM9_TasksThatAreNotArchived",
	},
	{
		Name:  "completion counts a repeated task twice",
		Edits: []Edit{{"_complete_and_delete", "distinct on (i.id, i.lease_number) ", ""}},
		Tests: "TestM9_CompletionArchives",
	},
	{
		Name:  "task archived without its result",
		Edits: []Edit{{"_complete_and_delete", "v_now, v_kept_results)", "v_now)"}},
		Tests: "TestM9_CompletionArchives",
	},
	{
		Name:  "completion waits for a task that is joining a group",
		Edits: []Edit{{"_complete_and_delete", "for update skip locked", "for no key update skip locked"}},
		Tests: "TestM9_RacesWithCompletion",
	},
	{
		Name:  "completion that archives locks tasks out of order",
		Edits: []Edit{{"complete_many", "if complete_many.wait is not false then", "if false then"}},
		Tests: "TestM9_RacesWithCompletion",
	},
}
