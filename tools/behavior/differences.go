package main

// differences lists every way in which the working tree may differ from what the newest release's checks expect.
// Entries for older releases are ignored and can be deleted. See "Behavior" in CONTRIBUTING.md.
var differences = []difference{
	{
		Release: "025e4659453e", Kind: internal, File: "integration/examples_run_test.go",
		Reason: "The test ends a lease by writing to its table, where a null expires_at now marks the end.",
		Old:    "update pgqueue.lease set closed_at = now()",
		New:    "update pgqueue.lease set closed_at = now(), expires_at = null",
	},
}
