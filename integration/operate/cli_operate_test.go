package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// cliBulkActions tests retry, discard and cancel (L7, L8) with a filter. Each command previews the matching tasks and, once confirmed,
// changes exactly those.
func cliBulkActions(t *testing.T, bin string) {
	slow.Long(t)
	s, e := newCLIEnv(t, bin)
	const each = 3
	for _, status := range []pgqueue.TaskStatus{pgqueue.Successful, pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded} {
		for i := range each {
			e.settle(t, e.create(t, request{TaskName: "mail", ActiveKey: ptr(fmt.Sprint(status, i)), Namespace: &e.ns}), status)
		}
	}
	other := e.create(t, request{TaskName: "other", Queue: ptr("elsewhere"), Namespace: &e.ns})
	count := func() [5]float64 {
		return [5]float64{s.count(t, "ready"), s.count(t, "successful"), s.count(t, "failed"), s.count(t, "lost"), s.count(t, "discarded")}
	}
	untouched := count()

	for _, c := range []struct{ message, args string }{
		{"expected at least one task ID, a filter such as --status FAILED, or --all", "retry"},
		{"or --all", "discard --yes"},
		{"or --all", "discard --yes --limit 5"},
		{"it is empty", "discard --yes --name="},
		{"it is empty", "discard --yes --queue="},
		{"it is empty", "cancel --yes --active-key="},
		{`unknown state ""`, "discard --yes --status="},
		{"pass IDs or a filter, not both", "discard --yes --all " + other.String()},
		{"retry applies to FAILED, LOST or DISCARDED tasks, not READY", "retry --yes --status READY,FAILED"},
		{"are mutually exclusive", "retry --yes --dry-run --all"},
		{"add --yes to confirm", "retry --all --json"},
		{"nothing was done: cannot prompt without a terminal, add --yes", "retry --all"},
	} {
		s.fails(t, 2, "y\n", c.message, strings.Fields(c.args)...)
	}
	shown := s.run(t, "", "retry", "--name", "mail", "--dry-run")
	for _, want := range []string{"6 tasks to retry:", "TASK  FAILED  LOST\nmail       3     3\n", "First matches:"} {
		if !strings.Contains(shown, want) {
			t.Errorf("the dry run does not show %q:\n%s", want, shown)
		}
	}
	if listed := lines(s.run(t, "", "discard", "--all", "--dry-run", "--json")); len(listed) != 1+2*each {
		t.Errorf("the dry run of discard --all lists %q", listed)
	}
	if now := count(); now != untouched {
		t.Fatalf("after refusals and dry runs there are %v tasks, before there were %v", now, untouched)
	}

	if out := s.run(t, "", "retry", "--name", "mail", "--yes"); out != "6 RETRIED\n" {
		t.Errorf("retry prints %q", out)
	}
	if now := count(); now != [5]float64{1 + 2*each, each, 0, 0, each} {
		t.Errorf("after retry there are %v tasks", now)
	}
	if out := s.run(t, "", "discard", "--name", "mail", "--limit", "2", "--yes"); out != "2 DISCARDED\n" {
		t.Errorf("discard --limit 2 prints %q", out)
	}
	e.claim(t, e.pool, e.lease(t, time.Minute), other, "elsewhere")
	if out := s.run(t, "", "cancel", "--all", "--yes"); out != "4 DISCARDED\n1 STOPPING: still running; its worker will be notified\n" {
		t.Errorf("cancel prints %q", out)
	}
	if out := s.run(t, "", "cancel", "--name", "nothing", "--yes"); out != "" {
		t.Errorf("cancel of nothing prints %q", out)
	}
}

// cliBulkRejections tests Case19: a conflict on one task does not abort a bulk retry. A task whose status changes during the command is
// skipped. A task whose active key now belongs to a newer task is retried anyway (L7).
// In contrast, an error such as a lost connection stops a bulk command, which then reports how many tasks it did not try.
func cliBulkRejections(t *testing.T, bin string) {
	s, e := newCLIEnv(t, bin)
	s.env = append(s.env, "DATABASE_URL="+e.db.URL("pool_max_conns", "1")) // with one connection, the command processes tasks serially, newest first
	for _, key := range []string{"moved", "free", "settled meanwhile"} {
		e.settle(t, e.create(t, e.active(key)), pgqueue.Failed)
	}
	e.create(t, e.active("moved"))
	pick := func(condition string) string {
		return value[string](t, e.pool, "select format('namespace = %L and id = %L', namespace, id) from pgqueue.task where "+condition+" order by id desc limit 1")
	}
	newest := pick("active_key = 'settled meanwhile'")

	bulk, tx := s.startBlocked(t, e, newest, "retry", "--all", "--yes")
	exec(t, tx, "update pgqueue.task set status = 'SUCCESSFUL' where "+newest)
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	const want = `1 RETRIED
1 RETRIED: in addition to …, a newer task that holds its key
1 SKIPPED: it is SUCCESSFUL
`
	if code := bulk.wait(t); code != 0 || bulk.stdout.String() != want || bulk.stderr.String() != "" {
		t.Errorf("exit code %d, output %q, %q, want 0 and %q", code, &bulk.stdout, &bulk.stderr, want)
	}
	if last := e.auditLog(t); len(last) != 1 || last[0].Action != "retry" || last[0].Count != 2 || *last[0].Selection != "--all" {
		t.Errorf("the audit log is %s, want one retry of 2 tasks", show(last))
	}

	first := pick("status = 'READY'")
	bulk, tx = s.startBlocked(t, e, first, "discard", "--all", "--yes")
	exec(t, e.pool, "select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and query like '%pgqueue.discard(%' and pid <> pg_backend_pid()")
	if code := bulk.wait(t); code != 1 || bulk.stdout.String() != "3 NOT TRIED\n" {
		t.Errorf("exit code %d, output %q, want that 3 were not tried", code, &bulk.stdout)
	}
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// startBlocked locks a row of pgqueue.task, starts a command, and waits until the command blocks on that lock. The parameter task is the
// SQL condition that selects the row. startBlocked returns the process and the transaction that holds the lock.
func (s cliEnv) startBlocked(t *testing.T, e *env, task string, args ...string) (*process, pgx.Tx) {
	t.Helper()
	tx, err := e.session(t, readCommitted).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	exec(t, tx, "select from pgqueue.task where "+task+" for update")
	p := s.start(t, "", args...)
	eventually(t, func() bool {
		return value[bool](t, e.pool, "select exists (select from "+orOnCitus("pg_stat_activity", "citus_stat_activity")+" where datname = current_database() and wait_event_type = 'Lock')")
	}, func() string { return "the command does not wait: " + p.stdout.String() + p.stderr.String() })
	return p, tx
}
