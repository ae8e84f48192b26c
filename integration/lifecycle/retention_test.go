package integration_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// keepNothing sets a retention of 0 for the task type taskName, or for the whole namespace if taskName is empty.
func (e *env) keepNothing(t testing.TB, taskName string) {
	t.Helper()
	p := gen.SetRetentionParams{Retention: ptr(time.Duration(0)), Namespace: &e.ns}
	if taskName != "" {
		p.TaskName = &taskName
	}
	if err := gen.SetRetention(t.Context(), e.pool, p); err != nil {
		t.Fatal(err)
	}
}

// addFinishedTasks adds n tasks that finished the given time ago.
func (e *env) addFinishedTasks(t testing.TB, n int, status gen.TaskStatus, ago time.Duration) {
	t.Helper()
	exec(t, e.pool, `insert into pgqueue.task (namespace, id, name, queue, status, claimable, priority, max_attempts, run_after, created_at, finished_at, payload)
		select $1::text, pgqueue._new_id(at), 'old', 'default', $2::pgqueue.task_status, false, 0, 1, at, at, at, '1'
		from generate_series(1, $3::integer) n, lateral (select pgqueue._now() - $4::interval + n * interval '1 microsecond' as at) a`,
		e.ns, string(status), n, gen.Interval(ago))
}

func (e *env) pruneStep(t testing.TB, db gen.DB) int64 {
	t.Helper()
	pruned, err := gen.PruneStep(t.Context(), db, gen.PruneStepParams{Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	return pruned.Tasks
}

// M1: a worker deletes old tasks without being asked.
func TestM1_WorkerPrunes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newClientEnv(t)
	e := &env{db: h.db, pool: h.db.Pool(t, atLevel(readCommitted)), ns: "default"}
	old := slow.Size(1200, 12000)
	e.addFinishedTasks(t, old, gen.TaskStatusSuccessful, 8*24*time.Hour)
	e.addFinishedTasks(t, 3, gen.TaskStatusFailed, 8*24*time.Hour)
	w := h.newWorker()
	pgqueue.Handle(w, plainJob, func(context.Context, *pgqueue.Task[job]) error { return nil })
	startWorker(t, w)
	var left int
	h.awaitRow(t, fmt.Sprint("select count(*) from pgqueue.task having count(*) < ", old), &left)
	h.awaitRow(t, "select count(*) from pgqueue.task having count(*) <= 3", &left)
	if left != 3 {
		t.Errorf("%d tasks are left, want those that failed", left)
	}
}

// M1: only one session at a time prunes a namespace. If that session dies, another can take over immediately. After a prune_step call has
// finished the work, further calls do nothing for a few seconds.
func TestM1_OneAtATime(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.pruneStep(t, e.pool)
	clock.forward(t, 5*time.Second)
	e.addFinishedTasks(t, 10, gen.TaskStatusSuccessful, 8*24*time.Hour)
	first, second := e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, first, "begin")
	if n := e.pruneStep(t, first); n != 10 {
		t.Fatalf("the first session pruned %d tasks", n)
	}
	exec(t, second, "set lock_timeout = '1ms'")
	if n := e.pruneStep(t, second); n != 0 {
		t.Errorf("the second session pruned %d tasks beside the first", n)
	}
	other := e.newNamespace()
	other.addFinishedTasks(t, 1, gen.TaskStatusSuccessful, 8*24*time.Hour)
	if n := other.pruneStep(t, second); n != 1 {
		t.Errorf("in another namespace the second session pruned %d tasks", n)
	}
	exec(t, e.pool, "select pg_terminate_backend($1::integer, 10000)", int(first.PgConn().PID()))
	if n := e.pruneStep(t, second); n != 10 {
		t.Errorf("after the first one's death the second session pruned %d tasks", n)
	}
	e.addFinishedTasks(t, 1, gen.TaskStatusSuccessful, 8*24*time.Hour)
	if n := e.pruneStep(t, second); n != 0 {
		t.Errorf("a moment later the second session pruned %d tasks", n)
	}
	clock.forward(t, 5*time.Second)
	if n := e.pruneStep(t, second); n != 1 {
		t.Errorf("5 seconds later the second session pruned %d tasks", n)
	}
}

// M1: prune_step finds the tasks whose retention has ended without reading the tasks that it must keep, even if those are older.
func TestM1_ManyKeptTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	e.addFinishedTasks(t, 3000, gen.TaskStatusFailed, 20*24*time.Hour)
	e.addFinishedTasks(t, 3000, gen.TaskStatusSuccessful, 6*24*time.Hour)
	e.addFinishedTasks(t, 7, gen.TaskStatusSuccessful, 8*24*time.Hour)
	e.archiveAll(t)
	conn := e.session(t, readCommitted)
	exec(t, conn, "begin")
	before := value[int64](t, conn, historyRowsRead)
	if n := e.pruneStep(t, conn); n != 7 {
		t.Errorf("pruned %d tasks, want 7", n)
	}
	if n := value[int64](t, conn, historyRowsRead) - before; n > 50 {
		t.Errorf("the step read %d archived rows", n)
	}
	exec(t, conn, "commit")
}

// M2: the retention set for a task type overrides that of a queue, which overrides that of the namespace. Each setting also applies to
// existing tasks, and setting it to null clears it.
func TestM2_Settings(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "it calls a volatile function in an update")
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	const day = 24 * time.Hour
	set := func(p gen.SetRetentionParams) {
		t.Helper()
		p.Namespace = &e.ns
		if err := gen.SetRetention(t.Context(), e.pool, p); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"plain", "special"} {
		for _, queue := range []string{"default", "billing"} {
			for _, status := range []gen.TaskStatus{gen.TaskStatusSuccessful, gen.TaskStatusFailed} {
				id := e.create(t, request{TaskName: name, Queue: &queue, MaxAttempts: ptr(1), Namespace: &e.ns})
				task := e.claim(t, e.pool, e.lease(t, time.Hour), id, queue)
				if status == gen.TaskStatusSuccessful {
					e.complete(t, e.pool, task)
				} else {
					e.fail(t, e.pool, task, status)
				}
			}
		}
	}
	// left checks which of the eight tasks prune would keep after the given number of days.
	left := func(days int, want string) {
		t.Helper()
		tx, err := e.session(t, readCommitted).Begin(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		exec(t, tx, "update pgqueue.task set finished_at = finished_at - $1::interval, id = pgqueue._new_id(created_at - $1::interval)",
			gen.Interval(time.Duration(days)*day))
		if _, err := gen.Prune(t.Context(), tx, gen.PruneParams{Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
		if have := value[string](t, tx, `select coalesce(string_agg(concat(name, ' ', queue, case status when 'FAILED' then ' failed' end), ', ' order by name, queue, status), '')
			from pgqueue.task`); have != want {
			t.Errorf("after %d days there are %q, want %q", days, have, want)
		}
		if err := tx.Rollback(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	const failed = "plain billing failed, plain default failed, special billing failed, special default failed"
	left(8, failed)
	set(gen.SetRetentionParams{Retention: ptr(2 * day), FailedRetention: ptr(9 * day)})
	left(3, failed)
	left(10, "")
	set(gen.SetRetentionParams{Retention: ptr(4 * day), Queue: ptr("billing")})
	left(3, "plain billing, plain billing failed, plain default failed, special billing, special billing failed, special default failed")
	set(gen.SetRetentionParams{Retention: ptr(day), FailedRetention: ptr(100 * 365 * day), TaskName: ptr("special")})
	left(3, "plain billing, plain billing failed, plain default failed, special billing failed, special default failed")
	left(1000, "special billing failed, special default failed")
	rules, err := gen.ListRetention(t.Context(), e.pool, gen.ListRetentionParams{Namespace: &e.ns})
	if err != nil || len(rules) != 3 || *rules[0].Retention != 2*day || rules[0].Queue != nil || *rules[1].Queue != "billing" || rules[1].FailedRetention != nil ||
		*rules[2].TaskName != "special" {
		t.Errorf("in force: %s, %v", show(rules), err)
	}
	set(gen.SetRetentionParams{TaskName: ptr("special")})
	set(gen.SetRetentionParams{Queue: ptr("billing")})
	set(gen.SetRetentionParams{})
	left(8, failed)

	for words, p := range map[string]gen.SetRetentionParams{
		"retention is -00:00:01, it must be from 0 to 200 years":        {Retention: ptr(-time.Second)},
		"failed_retention is -00:00:01, it must be from 0 to 200 years": {FailedRetention: ptr(-time.Second)},
		`task_name ("a") and queue ("b") are mutually exclusive`:        {TaskName: ptr("a"), Queue: ptr("b")},
		"queue is empty": {Queue: ptr("")},
	} {
		wantInvalidArgument(t, gen.SetRetention(t.Context(), e.pool, p), words)
	}
}

// M3: with a retention of 0, the call that completes a task deletes the task and its attempts. An enqueue with the task's window key still
// returns its ID, and completing the task again changes nothing. Tasks of other types are kept.
func TestM3_KeepNothing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	e.keepNothing(t, "short")
	add := func(name, key string) gen.ClaimedTask {
		t.Helper()
		id := e.create(t, request{TaskName: name, ActiveKey: &key, WindowKey: &key, WindowLength: ptr(time.Hour), Namespace: &e.ns})
		e.fail(t, e.pool, e.claim(t, e.pool, lease, id), gen.TaskStatusReady)
		exec(t, e.pool, "update pgqueue.task set run_after = created_at where id = $1::uuid", id.String())
		return e.claim(t, e.pool, lease, id)
	}
	completeMany := func(want int, tasks ...gen.ClaimedTask) {
		t.Helper()
		p := gen.CompleteManyParams{Namespace: &e.ns}
		for _, task := range tasks {
			p.TaskIDs, p.LeaseNumbers = append(p.TaskIDs, task.ID), append(p.LeaseNumbers, task.LeaseNumber)
		}
		if lost, err := gen.CompleteMany(t.Context(), e.pool, p); err != nil || len(lost) != want {
			t.Errorf("complete_many: %v, %v; want %d lost leases", lost, err, want)
		}
	}
	alone, first, second, kept := add("short", "a"), add("short", "b"), add("short", "c"), add("long", "d")
	stale := first
	stale.LeaseNumber--
	completeMany(1, stale)
	e.task(t, first.ID)

	e.complete(t, e.pool, alone)
	completeMany(0, second, kept, first)
	for range 2 { // completing the tasks again changes nothing
		result, err := gen.Complete(t.Context(), e.pool, gen.CompleteParams{TaskID: alone.ID, LeaseNumber: alone.LeaseNumber, Namespace: &e.ns})
		if err != nil || result != gen.WriteResultLeaseLost {
			t.Errorf("a repeated complete: %s, %v", result, err)
		}
		completeMany(3, first, second, kept)
	}
	// A late completion also deletes the task. Here the task becomes LOST on its last attempt, and its worker completes it afterwards.
	late := e.create(t, request{TaskName: "short", Namespace: &e.ns})
	e.lastAttempt(t, late)
	claimed := e.claim(t, e.pool, e.lease(t, time.Hour), late)
	e.expireLeases(t)
	if reaped := e.reap(t, e.pool); reaped.Lost != 1 {
		t.Errorf("reaped %s, want one LOST", show(reaped))
	}
	e.complete(t, e.pool, claimed)
	if left := value[string](t, e.pool, "select string_agg(id::text, ' ') from pgqueue.task where namespace = $1::text", e.ns); left != kept.ID.String() {
		t.Errorf("left are %s, want only %s", left, kept.ID)
	}
	if n := value[int](t, e.pool, "select count(*) from pgqueue.attempt where namespace = $1::text and task_id <> $2::uuid", e.ns, kept.ID.String()); n != 0 {
		t.Errorf("%d attempts are left", n)
	}
	if n := value[int](t, e.pool, "select count(*) from pgqueue.unique_lock where namespace = $1::text", e.ns); n != 0 {
		t.Errorf("%d active keys are left", n)
	}
	again := e.enqueue(t, request{TaskName: "short", ActiveKey: ptr("a"), WindowKey: ptr("a"), WindowLength: ptr(time.Hour), Namespace: &e.ns})
	wantReused(t, again, alone.ID, gen.DuplicateMatchWindow)
	if again.Status != "" {
		t.Errorf("the task that is gone is %s", show(again))
	}
	checkInvariants(t, e.pool)
}

// M3: a result that is too large is rejected even with a retention of 0, when it would not be stored. complete returns an error, and
// complete_many fails the attempt.
func TestM3_ResultSize(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	e.keepNothing(t, "")
	id := e.create(t, e.active("k"))
	task := e.claim(t, e.pool, e.lease(t, time.Hour), id)
	large := json.RawMessage(`"` + strings.Repeat("x", 1<<20) + `"`)
	_, err := gen.Complete(t.Context(), e.pool, gen.CompleteParams{TaskID: id, LeaseNumber: task.LeaseNumber, Result: large, Namespace: &e.ns})
	wantInvalidArgument(t, err, "result has 1048578 bytes")
	lost, err := gen.CompleteMany(t.Context(), e.pool, gen.CompleteManyParams{
		TaskIDs: []uuid.UUID{id}, LeaseNumbers: []int{task.LeaseNumber}, Results: []json.RawMessage{large}, Namespace: &e.ns})
	if err != nil || len(lost) > 0 || e.task(t, id).Status != gen.TaskStatusReady {
		t.Errorf("complete_many: %v, %v; the task is %s", lost, err, show(e.task(t, id)))
	}
}

// M3: with a retention of 0, a worker may find that the task it is completing has already been deleted, and must not log an error. That
// happens if the handler completed the task in its own transaction, or if the worker repeats the call after losing the reply.
func TestM3_Worker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newClientEnv(t)
	lossy := h.withLossyNetwork(t, &lossyNetwork{killOn: "pgqueue.complete_many", deliverRequest: true})
	if err := h.SetRetention(t.Context(), pgqueue.RetentionOptions{Retention: ptr(time.Duration(0))}); err != nil {
		t.Fatal(err)
	}
	log := &syncBuffer{}
	worker := lossy.newWorker(withShortLease, func(c *pgqueue.WorkerConfig) {
		c.Logger = slog.New(slog.NewTextHandler(io.MultiWriter(log, t.Output()), nil))
	})
	var runs atomic.Int32
	pgqueue.Handle(worker, plainJob, func(ctx context.Context, task *pgqueue.Task[job]) error {
		runs.Add(1)
		if task.Args.N == 1 {
			return nil
		}
		return pgx.BeginFunc(ctx, h.db.Pool(t), func(tx pgx.Tx) error { return task.CompleteTx(ctx, tx) })
	})
	stop := startWorker(t, worker)
	h.enqueue(t, 1)
	h.enqueue(t, 2)
	var left int
	h.awaitRow(t, "select count(*) from pgqueue.task having count(*) = 0", &left)
	stop()
	if n := runs.Load(); n != 2 || strings.Contains(log.String(), "not written") || strings.Contains(log.String(), "level=ERROR") {
		t.Errorf("the tasks ran %d times; the worker says:\n%s", n, log)
	}
}
