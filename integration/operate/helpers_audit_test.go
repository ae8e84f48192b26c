package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// auditLog returns the namespace's audit entries, oldest first.
func (e *env) auditLog(t testing.TB) []gen.AuditEntry {
	t.Helper()
	entries, err := gen.ListAudit(t.Context(), e.pool, gen.ListAuditParams{MaxEntries: ptr(1000), Namespace: &e.ns})
	if err != nil {
		t.Fatalf("list_audit: %v", err)
	}
	slices.Reverse(entries)
	return entries
}

// wantAudit compares the whole log, oldest first, with lines of the form "action count [actor]".
func (e *env) wantAudit(t testing.TB, want ...string) []gen.AuditEntry {
	t.Helper()
	entries := e.auditLog(t)
	var got []string
	for _, entry := range entries {
		line := fmt.Sprint(entry.Action, " ", entry.Count)
		if entry.Actor != nil {
			line += " " + *entry.Actor
		}
		got = append(got, line)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the audit log is %q, want %q", got, want)
	}
	return entries
}

// auditRows counts the namespace's rows in audit_part or audit_task.
func (e *env) auditRows(t testing.TB, table string) int {
	t.Helper()
	return value[int](t, e.pool, "select count(*) from pgqueue."+table+" where namespace = $1::text", e.ns)
}

// delayedTasks enqueues n tasks that are not due.
func (e *env) delayedTasks(t testing.TB, n int) []uuid.UUID {
	t.Helper()
	ids := value[[]string](t, e.pool, `select array_agg(r.task_id::text order by r.task_id) from pgqueue.enqueue_many(
		(select jsonb_agg('{"task_name": "t", "delay": "1000 days"}'::jsonb) from generate_series(1, $2::integer)), namespace => $1) r`, e.ns, n)
	parsed := make([]uuid.UUID, len(ids))
	for i, id := range ids {
		parsed[i] = uuid.MustParse(id)
	}
	return parsed
}

// cancelInBulk begins a transaction on db, and cancels task in it as part of the bulk action with the ID bulk. It leaves the transaction
// open.
func (e *env) cancelInBulk(t testing.TB, db gen.DB, bulk, task uuid.UUID) {
	t.Helper()
	exec(t, db, "begin")
	exec(t, db, "select pgqueue.set_audit_context('ada', bulk_id => $1::uuid, selection => 'all')", bulk.String())
	exec(t, db, "select pgqueue.cancel($1::uuid, $2::text)", task.String(), e.ns)
}

// inNamespace returns a SELECT statement that runs call, such as "pause_queue('a')", with e's namespace as an additional argument.
func (e *env) inNamespace(call string) string {
	return "select pgqueue." + strings.Replace(strings.TrimSuffix(call, ")")+", namespace => '"+e.ns+"')", "(, ", "(", 1)
}

// runInNamespaces runs subtests that share one database, each in its own namespace.
func (e *env) runInNamespaces(t *testing.T, tests map[string]func(*testing.T, *env)) {
	t.Helper()
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { test(t, e.newNamespace()) })
	}
}
