package main

// differences lists every way in which the working tree may differ from what the newest release's checks (its tests, examples and
// executable documentation) expect. Entries for older releases are ignored and can be deleted. See "Behavior" in CONTRIBUTING.md.
var differences = []difference{
	{
		Release: "93a18cfbb609", Kind: internal, File: "clients/python/worker/schema/state.py",
		Reason: "A query in sql/script has a new column. A built package has its own copy, but here it reads the working tree's.",
		Old:    `missing, keyless = `,
		New:    `missing, keyless, _ = `,
	},
}
