package mutation

var searches = []Mutation{
	{
		Name:  "lookup although the scan fills the page",
		Edits: []Edit{{"find_tasks", "> 10 * coalesce(", "> 0 * coalesce("}},
		Tests: "TestQ55_NoLookupIfTheScanFillsThePage",
	},
	{
		Name:  "lookup delayed by earlier matches",
		Edits: []Edit{{"find_tasks", "10 * coalesce(cardinality(v_found), 0)", "10 * cardinality(v_page.task_ids)"}},
		Tests: "TestQ55_LookupAfterNewestMatches",
	},
	{
		Name:  "failed lookup that every call repeats",
		Edits: []Edit{{"_live_candidates", "if p_cursor is not null then", "if false then"}},
		Tests: "TestQ55_TooManyToLookUp",
	},
	{
		Name:  "cursor in the backlog before any lookup",
		Edits: []Edit{{"find_tasks", "if v_may_look_up and v_page.next_id is not null then", "if false then"}},
		Tests: "TestQ55_LaterPagesSkipTheBacklog",
	},
	{
		Name:  "payload that is read after a filter was null",
		Edits: []Edit{{"find_tasks", "find_tasks.discard_reason))) is true", "find_tasks.discard_reason)))"}},
		Tests: "TestFindTasks_PayloadsAreReadLast",
	},
}

var diagnostics = []Mutation{
	{
		Name:  "sample around the newest failure of a type",
		Edits: []Edit{{"_failing_types", "percentile_disc(0.5)", "percentile_disc(1)"}},
		Tests: "TestDiagnose_OutageBesideOtherFailures",
	},
	{
		Name:  "outage among only the latest retries",
		Edits: []Edit{{"_failing_types", "where v_first is not null", "where false"}},
		Tests: "TestDiagnose_OutageBesideOtherFailures",
	},
	{
		Name:  "outage that a type's older failures dilute",
		Edits: []Edit{{"_diagnose_failures", " where o.name not in (select name from evident)", ""}},
		Tests: "TestDiagnose_OlderFailuresKeepTheRate",
	},
	{
		Name:  "rate of a sample that was chosen for its failures",
		Edits: []Edit{{"_diagnose_failures", "n.failed >= v_each_side", "true"}},
		Tests: "TestDiagnose_FewRetriesOfOldTasks",
	},
	{
		Name:  "whole sample for each failing type",
		Edits: []Edit{{"_diagnose_failures", "2000 / nullif(count(*), 0)", "1000"}},
		Tests: "TestDiagnose_FailingTypesShareTheSample",
	},
	{
		Name:  "read-only role taken for a read-only database",
		Edits: []Edit{{"_diagnose_server", " filter (where d.role_name is null)", ""}},
		Tests: "TestDiagnose_ReadOnly",
	},
	{
		Name:  "database's setting that overrides a role's",
		Edits: []Edit{{"_session_defaults", "s.setrole desc", "s.setrole"}},
		Tests: "TestDiagnose_ReadOnly|TestDiagnose_SettingsThatBreakClients",
	},
	{
		Name:  "cron names in the database's collation",
		Edits: []Edit{{"_cron_field", ` collate "C"`, ""}},
		Tests: "TestSettings_TurkishCronNames",
	},
}
