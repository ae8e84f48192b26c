// Package integration tests the queue's guarantees against a real PostgreSQL server. A test has the number of its guarantee in its name
// (TestA14_...) or in the comment above it, and docs/guarantees.md links each guarantee to its test files.
//
// # Fixtures
//
// A fixture type is named xEnv. Fixtures and helpers that several files share are in helpers_*_test.go; those of one file stay in that
// file. Start with one of these:
//
//	To test                              Use             Returns     File
//	SQL functions, through package gen   newEnv          env         helpers_env_test.go, helpers_lifecycle_test.go
//	anything that depends on the time    newClockEnv     env, clock  helpers_clock_test.go
//	the Go client or a worker            newClientEnv    clientEnv   helpers_client_test.go
//	the pgqueue command, as a process    newCLIEnv       cliEnv      helpers_cli_test.go
//	the web UI, without a browser        env.ui          uiEnv       helpers_ui_test.go
//	server settings or a restart         startOwnServer  a server    standby_test.go
//
// Each of the first four takes a database for itself, usually one that earlier tests have used; see "Reused databases" in CONTRIBUTING.md.
// Subtests can share it and have a namespace each, with env.newNamespace or scenarios.
//
// Some features have their own fixture, built on env:
//
//	Feature                 Use               Returns      File
//	fairness keys           newFairnessEnv    fairnessEnv  helpers_fairness_test.go
//	expiry                  expiryCases       expiryEnv    helpers_expiry_test.go
//	repairs                 repairCases       repairEnv    helpers_repair_test.go
//	steps and signals       env.newStepEnv    stepEnv      helpers_step_test.go
//	child tasks             env.newParentEnv  parentEnv    helpers_children_test.go
//
// The other helpers_*_test.go files add methods to env: audit, batch (enqueue_many), combined (several features at once), roles, scope
// (resource keys) and type (declared task types).
//
// A helper named want... asserts, and one named await... polls until a condition holds or waitTimeout passes. To order concurrent sessions,
// use env.startBlockedEnqueue, pgtest.WaitBlocked or package interleave. Do not sleep, and do not assert on elapsed time.
//
// Package internal/slow has the switches for tests that take long; see "Test tiers" in CONTRIBUTING.md.
//
// # Where the tests are
//
// File names start with the area:
//
//	Uniqueness          enqueue_*, key_*, latest, isolation*, fresh_read, cases, request_fields, options
//	Batch enqueue       batch_*
//	Claims and leases   claim*, lease*, outcome*, result*, notify, wake_up, old_snapshot, startable
//	Task types          type_*
//	Resource keys       scope_*
//	Ordering            fairness*, sequence*, schedule*, expiry*
//	Workflows           group*, step*, children*, failure_*, await, combined_*
//	Go client           client*, router, otel*, deprecated
//	Go worker           worker*, handle_batch*, stuck_handlers
//	Operations          inspect*, explain, diagnose*, repair_*, outage_*, retry_tools, audit*, metrics
//	Maintenance         maintenance*, retention, archive, namespace
//	CLI and web UI      cli*, demo, ui*, and *_tools for one feature's commands and pages
//	Privileges          roles_*
//	Deployment          migrate, pooler, standby, crash, citus*
//	Other languages     examples*, packages
//	Rules for all SQL   contract_*, bystander
//	Generated cases     property_*, linear*, fuzz_*, hammer
//
// The subdirectories have their own package comments. These contain further tests:
//
//	model      random histories of all features, compared with a reference model
//	stall      one stalled session stalls nothing else
//	plans      query plans do not depend on statistics
//	documents  the commands and links of the manual
//	gen        the generated bindings
//	topology   adding and losing Citus nodes
//	browser    the web UI in Chromium (a separate module)
//	chaos      injected faults under load (a separate module)
//
// The rest support the tests: pgtest (servers and databases), interleave, scenario, mutation, conformance and rolling.
package integration
