package main

// differences lists every way in which the working tree may differ from what the newest release's checks (its tests, examples and
// executable documentation) expect. Entries for older releases are ignored and can be deleted. See "Behavior" in CONTRIBUTING.md.
var differences = []difference{
	{
		Release: "025e4659453e", Kind: internal, File: "integration/examples_run_test.go",
		Reason: "The test ends a lease by writing to its table, where a null expires_at now marks the end.",
		Old:    "update pgqueue.lease set closed_at = now()",
		New:    "update pgqueue.lease set closed_at = now(), expires_at = null",
	},
	{
		Release: "025e4659453e", Kind: internal, File: "integration/model/database_test.go",
		Reason: "The test makes IDs repeat between histories, so it must also empty the audit log, which outlives a deleted namespace.",
		Old:    `d.query("delete from pgqueue.lease")`,
		New:    `d.query("delete from pgqueue.lease; delete from pgqueue.audit_task; delete from pgqueue.audit_part")`,
	},
	{
		Release: "025e4659453e", Kind: internal, File: "integration/documents/example_test.go",
		Reason: "The examples replace _new_id with a counter, so entries of the audit log must not draw from it.",
		Old:    "create sequence public.example_id;",
		New: `create sequence public.example_id;
create function public.audit_id(timestamptz) returns uuid language sql as 'select gen_random_uuid()';
do $$ begin execute replace(pg_get_functiondef('pgqueue._add_audit_part'::regproc), 'pgqueue._new_id(', 'public.audit_id('); end $$;`,
	},
	{
		Release: "025e4659453e", Kind: corrected, File: "integration/model/model_test.go",
		Reason: "A LATEST request after a failure of its key started without the backoff. It may now start up to the longest backoff later.",
		Old:    "r.RunAfter.After(t.due.Add(t.slack))) {",
		New: `r.RunAfter.After(t.due.Add(t.slack)) && (r.RunAfter.After(m.now.Add(66*time.Minute)) ||
			!slices.ContainsFunc(m.tasks, func(u *task) bool { return t.key != "" && u.activeKey() == t.activeKey() && u.attempt > 0 }))) {`,
	},
	{
		Release: "025e4659453e", Kind: added, File: "docs/sql.md",
		Reason: "The JSON object in the DETAIL of PQ001 has a new key.",
		Old:    `"window_key": "request-7f3a"}`,
		New:    `"window_key": "request-7f3a", "differing_fields": ["payload"]}`,
	},
}
