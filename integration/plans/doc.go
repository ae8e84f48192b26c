// Package plans tests that the cost of a SQL function call does not depend on the planner's statistics. It runs ANALYZE while the tables
// are small or drained and then fills them, so that the statistics are stale. It then counts the rows and index pages that each example
// call in package scenario reads.
//
// To log the query plans of a failing call, pass -explain:
//
//	go test ./integration/plans -run 'Plans/empty/cached/claim' -explain
package plans
