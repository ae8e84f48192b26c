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
	{
		Release: "9bdc8b7737ed", Kind: internal, File: "integration/examples_conformance_test.go",
		Reason: "The Go worker records in another column that it waits for notifications.",
		Old:    `where waiting_until > now()`,
		New:    `where waiting_until > now() or waiters is not null`,
	},
	{
		Release: "9bdc8b7737ed", Kind: internal, File: "integration/examples_run_test.go",
		Reason: "The Go worker records in another column that it waits for notifications.",
		Old:    `and waiting_until > now()`,
		New:    `and greatest(waiting_until, (waiters[1]).until) > now()`,
	},
	{
		Release: "9bdc8b7737ed", Kind: internal, File: "integration/examples_conformance_test.go",
		Reason: "The test breaks a worker's claims, and the Go worker now claims through poll.",
		Old:    `revoke execute on function pgqueue.claim from`,
		New:    `revoke execute on function pgqueue.claim, pgqueue.poll from`,
	},
	{
		Release: "9bdc8b7737ed", Kind: internal, File: "integration/examples_conformance_test.go",
		Reason: "The test then repairs them.",
		Old:    `grant execute on function pgqueue.claim to`,
		New:    `grant execute on function pgqueue.claim, pgqueue.poll to`,
	},
}
