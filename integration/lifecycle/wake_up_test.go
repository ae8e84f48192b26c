package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// notifications returns the payloads received since the last call, in commit order.
func (e *env) notifications(t *testing.T, listener *pgx.Conn) (payloads []string) {
	t.Helper()
	end := uuid.NewString()
	exec(t, e.pool, "select pg_notify($1::text, $2::text)", "pgqueue:"+e.ns, end)
	for {
		got, err := listener.WaitForNotification(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got.Payload == end {
			return payloads
		}
		payloads = append(payloads, got.Payload)
	}
}

// An enqueue sends a notification while a worker is waiting for one, but not while a worker is actively polling the queue. When the polling
// worker has no free slots, notifications resume, so that other workers claim the remaining tasks.
func TestNotificationsFollowWorkers(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	listener := e.session(t, readCommitted)
	exec(t, listener, `listen "pgqueue:`+e.ns+`"`)
	claim := func(maxTasks int, wait time.Duration, want int) {
		t.Helper()
		claimed, err := gen.Claim(t.Context(), e.pool, gen.ClaimParams{
			LeaseID: lease, Queues: []string{"q"}, MaxTasks: &maxTasks, WaitFor: &wait, Namespace: &e.ns,
		})
		if err != nil || len(claimed) != want {
			t.Fatalf("claimed %s, %v; want %d", show(claimed), err, want)
		}
	}
	add := func(n int) {
		t.Helper()
		for range n {
			e.add(t, gen.EnqueueParams{Queue: ptr("q")})
		}
	}
	expect := func(what string, want int) {
		t.Helper()
		if got := e.notifications(t, listener); len(got) != want {
			t.Errorf("%s: %d notifications, want %d", what, len(got), want)
		}
	}

	add(1)
	claim(10, 0, 1)
	expect("nobody waits", 0)
	claim(10, time.Hour, 0)
	add(2)
	expect("a worker waits", 2)
	claim(10, time.Hour, 2)
	add(1)
	expect("a worker that waited works", 1)
	claim(10, 0, 1)
	add(2)
	expect("a worker looks by itself", 0)
	claim(1, 0, 1)
	expect("it is full, others may wait", 1)
	add(1)
	expect("it is still full", 1)
	claim(2, 0, 2)
	claim(10, 0, 0)
	add(1)
	expect("it found nothing more", 1)
	claim(10, 0, 1)
	claim(10, time.Hour, 0)
	add(1)
	expect("it waits again", 1)
	claim(10, 0, 1)
	if _, err := gen.CloseLease(t.Context(), e.pool, gen.CloseLeaseParams{LeaseID: lease, Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
	expect("it is gone, others may wait", 1)
}

// I9: while a worker waits for a notification, an enqueue sends NOTIFY, which makes PREPARE TRANSACTION fail. With pgqueue.notify off, the
// transaction can be prepared, and the worker finds the task by polling.
// The test also runs LISTEN and grants a role access to a single namespace. With such a grant, the authorization check runs an UNLISTEN
// (see _reject_restricted_operation), which must not prevent PREPARE TRANSACTION in a listening session.
func TestI9_PreparedEnqueue(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "it prepares a transaction itself")
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	lease := e.lease(t, time.Hour)
	conn := e.session(t, readCommitted)
	exec(t, conn, "listen elsewhere")
	e.grant(t, gen.RoleKindProducer, e.role(t, "bound"), e.ns)
	for function, arguments := range map[string]string{
		"enqueue": "'a'", "enqueue_unique": "'b'", "try_enqueue": "'c'", "try_enqueue_unique": "'d'",
		"enqueue_many": `'[{"task_name": "e"}]'`, "enqueue_arrays": "'{f}'",
	} {
		claim := func(want int) {
			t.Helper()
			claimed, err := gen.Claim(t.Context(), e.pool, gen.ClaimParams{LeaseID: lease, MaxTasks: ptr(10), WaitFor: ptr(time.Hour), Namespace: &e.ns})
			if err != nil || len(claimed) != want {
				t.Fatalf("%s: claimed %s, %v; want %d", function, show(claimed), err, want)
			}
		}
		prepare := "prepare transaction '" + e.db.Name + "'"
		enqueue := fmt.Sprintf("select pgqueue.%s(%s, namespace => '%s')", function, arguments, e.ns)
		claim(0)
		exec(t, conn, "begin")
		exec(t, conn, enqueue)
		_, err := conn.Exec(t.Context(), prepare)
		wantError(t, err, "0A000")

		exec(t, conn, "begin")
		exec(t, conn, "set local pgqueue.notify = off")
		exec(t, conn, enqueue)
		exec(t, conn, prepare)
		claim(0)
		exec(t, conn, "commit prepared '"+e.db.Name+"'")
		claim(1)
	}
}

// While a worker actively polls a queue, enqueues normally send no notification. They must still send one if another worker is waiting for
// that queue and handles a task type that the polling worker does not.
func TestNotificationsForOtherTypes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, c := range []struct {
		waiting []string
		queues  []string
		want    int
	}{
		{[]string{"old"}, nil, 0},
		{[]string{"old", "new"}, []string{"default"}, 1},
		{nil, []string{"*"}, 1},
		{[]string{"new"}, []string{"elsewhere"}, 0},
	} {
		e := newEnv(t)
		listener := e.session(t, readCommitted)
		exec(t, listener, `listen "pgqueue:`+e.ns+`"`)
		for _, worker := range []struct {
			names, queues []string
			wait          time.Duration
		}{{c.waiting, c.queues, time.Hour}, {[]string{"old", "older"}, nil, 0}} {
			lease, err := gen.OpenLease(t.Context(), e.pool, gen.OpenLeaseParams{Worker: "w", Queues: worker.queues, TaskNames: worker.names, Namespace: &e.ns})
			if err != nil {
				t.Fatal(err)
			}
			if worker.wait == 0 {
				e.add(t, gen.EnqueueParams{TaskName: "old"})
			}
			// The first worker finds no task, and registers for notifications. The second finds a task, and passes a wait_for of 0 because
			// it will poll instead.
			_, err = gen.Claim(t.Context(), e.pool, gen.ClaimParams{LeaseID: lease, Queues: []string{"default"}, MaxTasks: ptr(2), WaitFor: &worker.wait, Namespace: &e.ns})
			if err != nil {
				t.Fatal(err)
			}
		}
		e.notifications(t, listener)
		e.add(t, gen.EnqueueParams{TaskName: "new"})
		if got := e.notifications(t, listener); len(got) != c.want {
			t.Errorf("a worker for %q in %q waits: notifications %q, want %d", c.waiting, c.queues, got, c.want)
		}
	}
}

// L14: a worker that claims from every queue is notified of tasks in each, including a new queue.
func TestL14_NotificationsOfEveryQueue(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	lease, err := gen.OpenLease(t.Context(), e.pool, gen.OpenLeaseParams{Worker: "w", Queues: []string{"*"}, Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	listener := e.session(t, readCommitted)
	exec(t, listener, `listen "pgqueue:`+e.ns+`"`)
	if _, err := gen.Claim(t.Context(), e.pool, gen.ClaimParams{LeaseID: lease, WaitFor: ptr(time.Hour), Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
	e.add(t, gen.EnqueueParams{Queue: ptr("new")})
	e.create(t, request{TaskName: "t", ActiveKey: ptr("k"), Queue: ptr("newer"), Namespace: &e.ns})
	e.enqueueMany(t, e.pool, []batchItem{{request: request{TaskName: "t", Queue: ptr("newest"), Namespace: &e.ns}}})
	for range 2 {
		exec(t, e.pool, "select pgqueue.pause_queue('new', $1::text)", e.ns)
		exec(t, e.pool, "select pgqueue.resume_queue('new', $1::text)", e.ns)
	}
	if got := strings.Join(e.notifications(t, listener), " "); got != "* * * new * new *" {
		t.Errorf("notifications are %q", got)
	}
	stats, err := gen.QueueStats(t.Context(), e.pool, gen.QueueStatsParams{Namespace: &e.ns})
	if err != nil || len(stats) != 3 {
		t.Errorf("queues are %s, %v; want those that have tasks", show(stats), err)
	}
}
