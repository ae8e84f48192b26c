package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// L15: a task keeps the name of its worker until the task is pruned, even after close_lease or reap_lost has ended the worker's lease.
func TestL15_TaskKeepsWorkerName(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	closed, reaped, idle := e.lease(t, time.Minute), e.lease(t, time.Second), e.lease(t, time.Minute)
	done := e.add(t, gen.EnqueueParams{})
	e.complete(t, e.pool, e.claim(t, e.pool, closed, done))
	lost := e.add(t, gen.EnqueueParams{MaxAttempts: ptr(1)})
	e.claim(t, e.pool, reaped, lost)
	clock.forward(t, 2*time.Second)
	if r := e.reap(t, e.pool); r.Lost != 1 {
		t.Fatalf("reaped %s", show(r))
	}
	for _, lease := range []uuid.UUID{closed, idle} {
		if _, err := gen.CloseLease(t.Context(), e.pool, gen.CloseLeaseParams{LeaseID: lease, Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
	}
	if workers, err := gen.ListWorkers(t.Context(), e.pool, gen.ListWorkersParams{Namespace: &e.ns}); err != nil || len(workers) != 1 || workers[0].LeaseID != reaped {
		t.Errorf("workers are %s, %v; want the lost one alone", show(workers), err)
	}
	for _, lease := range []uuid.UUID{closed, reaped, idle} {
		renewal, err := gen.RenewLease(t.Context(), e.pool, gen.RenewLeaseParams{LeaseID: lease, Namespace: &e.ns})
		if err != nil || renewal.Renewed {
			t.Errorf("renewal of a closed lease: %s, %v", show(renewal), err)
		}
		_, err = gen.Claim(t.Context(), e.pool, gen.ClaimParams{LeaseID: lease, Namespace: &e.ns})
		wantError(t, err, "PQ009")
	}
	sessions := func() int {
		return value[int](t, e.pool, "select count(*) from pgqueue.lease where namespace = $1::text", e.ns)
	}
	for _, id := range []uuid.UUID{done, lost} {
		if task := e.task(t, id); task.Worker == nil || *task.Worker != "w" || task.LeaseExpiresAt != nil {
			t.Errorf("a task is %s", show(task))
		}
	}
	if n := sessions(); n != 2 {
		t.Errorf("%d sessions are kept, want the 2 that had tasks", n)
	}
	for _, left := range []int{1, 0} { // the expired lease is kept for a day, so one row remains after 23 hours and none after 46
		clock.forward(t, 23*time.Hour)
		e.prune(t, e.pool)
		if n := sessions(); n != left {
			t.Errorf("%d sessions are left after their tasks, want %d", n, left)
		}
	}
}

// reap_lost does not scan closed leases, so its cost does not grow with their number.
func TestReaperSkipsClosedLeases(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	const ended = 5000
	exec(t, e.pool, `insert into pgqueue.lease (namespace, id, worker, length, opened_at, renewed_at, closed_at)
		select $1::text, gen_random_uuid(), 'w', '1 minute', now(), now(), now() from generate_series(1, $2::integer)`, e.ns, ended)
	e.lease(t, time.Hour)
	tx, err := e.session(t, readCommitted).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const read = `select pg_stat_get_xact_tuples_returned('pgqueue.lease'::regclass) + sum(pg_stat_get_xact_tuples_returned(indexrelid))::bigint
		from pg_index where indrelid = 'pgqueue.lease'::regclass`
	before := value[int64](t, tx, read)
	e.reap(t, tx)
	if n := value[int64](t, tx, read) - before; n > ended/10 {
		t.Errorf("the reaper read %d rows and index entries of sessions, with one that is open", n)
	}
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// Invalid queue or task type names are rejected when a worker opens its lease.
func TestOpenLeaseChecksNames(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	many := make([]string, 1001)
	for i := range many {
		many[i] = "q"
	}
	for want, names := range map[string][]string{
		"has 0 names":    {},
		"has 1001 names": many,
		"is empty":       {"good", ""},
		"has 201 bytes":  {strings.Repeat("q", 201)},
		"control":        {"a\nb"},
	} {
		for what, p := range map[string]gen.OpenLeaseParams{
			"queues":     {Worker: "w", Queues: names, Namespace: &e.ns},
			"task_names": {Worker: "w", TaskNames: names, Namespace: &e.ns},
		} {
			_, err := gen.OpenLease(t.Context(), e.pool, p)
			if failed := wantError(t, err, "22023"); !strings.Contains(failed.Message, want) || !strings.Contains(failed.Message, what) {
				t.Errorf("%s %.20q: %s; want %q", what, names, failed.Message, want)
			}
		}
	}
}
