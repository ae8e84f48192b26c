package integration_test

import (
	"encoding/json"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// waiting runs a statement in a new session, with the namespace as $1 and id as $2. It returns once the statement is blocked on a lock. The
// returned channel receives the statement's error when it finishes.
func (q repairEnv) waiting(t *testing.T, statement string, id uuid.UUID) <-chan error {
	t.Helper()
	conn, done := q.session(t, readCommitted), make(chan error, 1)
	go func() { done <- errorOf(conn.Exec(t.Context(), statement, q.ns, id)) }()
	pgtest.WaitBlocked(t, q.pool, conn.PgConn().PID())
	return done
}

// Q12 and Q14 to Q18: operations that repair tasks, such as changing or copying them, keep their guarantees while other transactions are
// open.
func TestRepairsBesideOpenTransactions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const copyTask = `select pgqueue.copy_task($2::uuid, '7', discard_original => true, namespace => $1::text)`
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"a change skips a task that is being claimed": func(t *testing.T, q repairEnv) {
			id, worker := q.one(t, `"payload": 1`), q.open(t)
			task := q.claim(t, worker, q.worker, id)
			q.wantChange(t, toMail, "locked", id)
			exec(t, worker, "commit")
			q.wantChange(t, toMail, "running", id)
			q.complete(t, q.pool, task)
		},
		"claims skip a task that is being moved, and its new workers are notified": func(t *testing.T, q repairEnv) {
			id, operator, listener := q.one(t, `"payload": 1`), q.open(t), q.session(t, readCommitted)
			exec(t, listener, "listen "+`"pgqueue:`+q.ns+`"`)
			q.run(t, q.pool, "select pgqueue.claim($2::uuid, '{mail}', 1, '1 hour', $1::text)", q.worker)
			q.run(t, operator, "select pgqueue.change_tasks(array[$2::uuid], 'mail', namespace => $1::text)", id)
			q.wantDue(t)
			q.wantChange(t, pgqueue.TaskChange{Queue: "other"}, "locked", id)
			exec(t, operator, "commit")
			if n, err := listener.WaitForNotification(t.Context()); err != nil || n.Payload != "mail" {
				t.Fatalf("the notification is %v, %v", n, err)
			}
			q.claim(t, q.pool, q.worker, id, "mail")
		},
		"two operators make one copy": func(t *testing.T, q repairEnv) {
			id, first := q.one(t, `"payload": 1`), q.open(t)
			q.run(t, first, copyTask, id)
			second := q.waiting(t, copyTask, id)
			exec(t, first, "commit")
			noError(t, wait(t, second))
			if n := q.tasks(t); n != 2 {
				t.Errorf("there are %d tasks", n)
			}
		},
		"a task that starts is neither copied nor loses a step": func(t *testing.T, q repairEnv) {
			id, worker := q.awaiting(t, "paid"), q.open(t)
			q.signal(t, id, "paid", 1, pgqueue.SignalSent)
			q.claim(t, worker, q.worker, id)
			copied, deleted := q.waiting(t, copyTask, id), q.waiting(t, "select pgqueue.delete_step($2::uuid, 'charge', $1::text)", id)
			exec(t, worker, "commit")
			wantError(t, wait(t, copied), "PQ009")
			wantError(t, wait(t, deleted), "PQ009")
		},
		"a copy does not wait for a producer while it holds the original": func(t *testing.T, q repairEnv) {
			id := q.create(t, q.active("k"))
			q.settle(t, id, gen.TaskStatusFailed)
			producer := q.open(t)
			enqueue(t, producer, q.active("k"))
			wantRace(t, errorOf(q.pool.Exec(t.Context(), copyTask, q.ns, id)), "busy")
			exec(t, producer, "rollback")
			got, err := q.c.CopyTask(t.Context(), id, pgqueue.CopyOptions{Payload: json.RawMessage("7")})
			noError(t, err)
			q.wantDue(t, got.TaskID)
		},
		"a copy gets the turn that came while it was uncommitted": func(t *testing.T, q repairEnv) {
			ids, operator := q.sequence(t, 3), q.open(t)
			running := q.wantDue(t, ids[0])[0]
			copied := value[uuid.UUID](t, operator, "select (c).task_id from ("+copyTask+") x (c)", q.ns, ids[1])
			q.complete(t, q.pool, running)
			q.sweep(t)
			q.wantDue(t)
			exec(t, operator, "commit")
			q.clock.forward(t, time.Second)
			q.sweep(t)
			q.runInOrder(t, copied, ids[2])
		},
		"a pause covers an enqueue that began before it": func(t *testing.T, q repairEnv) {
			producer := q.open(t)
			enqueue(t, producer, q.active("k"))
			q.pause(t, typeSend)
			exec(t, producer, "commit")
			q.wantDue(t)
		},
		"a task that a claim holds after the resume is released": func(t *testing.T, q repairEnv) {
			q.pause(t, typeSend)
			id, worker := q.one(t, `"payload": 1`), q.open(t)
			q.wantStarts(t, worker, q.worker)
			q.resume(t, typeSend)
			q.sweep(t)
			exec(t, worker, "commit")
			q.wantDue(t)
			q.sweep(t)
			q.wantDue(t, id)
		},
		"a signal that is being sent wins over a forced timeout": func(t *testing.T, q repairEnv) {
			id, sender := q.awaiting(t, "paid"), q.open(t)
			q.run(t, sender, "select pgqueue.send_signal('paid', '1', $2::uuid, namespace => $1::text)", id)
			q.wantTimeOut(t, "paid", "locked", id)
			exec(t, sender, "commit")
			q.wantTimeOut(t, "paid", "not waiting", id)
			q.wantWait(t, q.wantDue(t, id)[0], "paid", "DONE 1")
		},
		"a replacement wins over a signal that is being sent": func(t *testing.T, q repairEnv) {
			id, sender := q.one(t, `"payload": 1`), q.open(t)
			q.run(t, sender, "select pgqueue.send_signal('paid', '1', $2::uuid, namespace => $1::text)", id)
			replaced := q.waiting(t, "select pgqueue.replace_signal($2::uuid, 'paid', '2', $1::text)", id)
			exec(t, sender, "commit")
			noError(t, wait(t, replaced))
			q.wantSteps(t, id, "paid UNREAD 2")
		},
		"a snapshot that still has a deleted step cannot claim the task": func(t *testing.T, q repairEnv) {
			id, worker := q.awaiting(t, "paid"), q.session(t, repeatableRead)
			q.signal(t, id, "paid", 1, pgqueue.SignalSent)
			exec(t, worker, "begin")
			q.run(t, worker, "select from pgqueue.task where namespace = $1::text")
			wantChanged(t, true)(q.c.DeleteStep(t.Context(), id, "charge"))
			wantError(t, errorOf(gen.Claim(t.Context(), worker, gen.ClaimParams{LeaseID: q.worker, Namespace: &q.ns})), "40001")
		},
	})
}

// Two operators move the same tasks back and forth between queues while workers run them. bench/w29_repairs.go runs a similar check with
// 1,000,000 tasks.
func TestQ12_MovesWhileWorkersRun(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const tasks = 300
	e := newEnv(t)
	c := e.client(t)
	ids := value[[]uuid.UUID](t, e.pool, `select array_agg(task_id) from pgqueue.enqueue_many((
		select jsonb_agg(jsonb_build_object('task_name', 't', 'fairness_key', nullif(i % 3, 0)::text)) from generate_series(1, $1::integer) i),
		namespace => $2::text)`, tasks, e.ns)
	var completed atomic.Int64
	deadline := time.Now().Add(waitTimeout)
	repeat := func(step func() error) func() error {
		return func() error {
			for completed.Load() < tasks {
				if time.Now().After(deadline) {
					return errors.New("tasks are left")
				} else if err := step(); err != nil {
					return err
				}
			}
			return nil
		}
	}
	work := func(queue string) func() error {
		lease := e.lease(t, time.Hour)
		return repeat(func() error {
			tag, err := e.pool.Exec(t.Context(), `select pgqueue.complete(id, lease_number, namespace => $1::text)
				from pgqueue.claim($2::uuid, array[$3::text], 10, namespace => $1::text)`, e.ns, lease, queue)
			completed.Add(tag.RowsAffected())
			return err
		})
	}
	move := func(queue string) func() error {
		rounds := 0
		return func() error {
			for ; rounds < 30; rounds++ {
				if _, err := c.ChangeTasks(t.Context(), ids[rounds*9:rounds*9+30], pgqueue.TaskChange{Queue: queue}); err != nil {
					return err
				}
			}
			return nil
		}
	}
	concurrently(t, work("default"), work("mail"), move("default"), move("mail"))
	once := value[int](t, e.pool, "select count(*) from pgqueue.task_view where namespace = $1::text and status = 'SUCCESSFUL' and attempt = 1", e.ns)
	if once != tasks || completed.Load() != tasks {
		t.Errorf("%d tasks ran once, in %d runs; want %d", once, completed.Load(), tasks)
	}
	checkInvariants(t, e.pool)
}
