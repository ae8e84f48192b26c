// Package plans tests that the cost of a call does not depend on the planner's statistics. It analyzes small tables, fills them, and
// counts what every public function reads. The calls are those of package scenario.
//
//	go test ./integration/plans -run 'Plans/empty/cached/claim' -explain
package plans
