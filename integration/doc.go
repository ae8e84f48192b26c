// Package integration and the packages below it test the queue's guarantees against a real PostgreSQL server. A test has the number of its
// guarantee in its name (TestA14_...) or in the comment above it. The numbers are those of docs/reference/guarantees.md.
//
// # Where the tests are
//
// Six packages share the helpers in internal/fixture, whose package comment says which one to start with. File names start with the area:
//
//	Package      Area                Files
//	enqueue      Single enqueues     active, atomic, locks, payload, races, release, silence, wait, request_fields, options
//	             Uniqueness          key_*, latest, isolation*, fresh_read, cases
//	             Batch enqueue       batch_*
//	             Task types          type_*
//	             Generated cases     linear*, fuzz_*, hammer
//	lifecycle    Claims and leases   claim*, lease*, heartbeat, outcome*, result*, notify, wake_up, old_snapshot, startable
//	             Maintenance         maintenance*, retention, archive*, namespace
//	feature      Resource keys       scope_*, progress_* (a model of progress and order)
//	             Ordering            fairness*, sequence*, schedule*, expiry*
//	             Workflows           group*, step*, children*, failure_*, await
//	             Several at once     combined_*, pairs_* (every pair of features)
//	worker       Go client           client*, router, otel*
//	             Go worker           all other files
//	operate      Operations          inspect*, explain, diagnose*, repair_*, outage_*, retry_tools, halts, audit*, metrics, release
//	             CLI and web UI      cli*, demo, ui*
//	integration  Rules for all SQL   contract_*, bystander
//	             Privileges          roles_*
//	             Deployment          migrate, pooler, standby*, crash, citus*
//	             Other languages     examples*, packages*, overload*
//	             The tests' own      documents, mutation
//
// The files feature/*_tools_test.go test one feature's commands and pages. A helpers*_test.go file has helpers that several files of its
// package use; those of one file stay in that file. A new package that uses the fixture must be listed in internal/suite and .ci/lib.sh.
//
// The repository's package internal/slow has the switches for tests that take long; see "Test tiers" in CONTRIBUTING.md.
//
// The other subdirectories have their own package comments. These contain further tests:
//
//	model      random histories of all features, compared with a reference model
//	stall      one stalled session stalls nothing else
//	plans      query plans do not depend on statistics
//	documents  the commands and links of the manual, and in excerpts/ its Go fragments
//	gen        the generated bindings
//	topology   adding and losing Citus nodes
//	browser    the web UI in Chromium (a separate module)
//	chaos      injected faults under load (a separate module)
//
// The rest support the tests: pgtest (servers and databases), interleave, scenario, mutation, conformance and rolling.
package integration
