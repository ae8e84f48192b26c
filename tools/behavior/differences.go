package main

// differences lists every way in which the working tree may differ from what the newest release's checks (its tests, examples and
// executable documentation) expect. Entries for older releases are ignored and can be deleted. See "Behavior" in CONTRIBUTING.md.
var differences = []difference{
	{
		Release: "9bdc8b7737ed", Kind: internal, File: "integration/documents/catalog_test.go",
		Reason: "The reference's generator names two folders of functions/, which have moved.",
		Old:    `{"open_group": "group", "wake_step": "scope"}`,
		New:    `{}`,
	},
}
