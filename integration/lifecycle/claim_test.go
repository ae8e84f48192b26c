package integration_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// add enqueues a task in the test's namespace and returns its ID. The task name defaults to "work".
func (e *env) add(t testing.TB, p gen.EnqueueParams) uuid.UUID {
	t.Helper()
	if p.TaskName == "" {
		p.TaskName = "work"
	}
	p.Namespace = &e.ns
	receipt, err := gen.Enqueue(t.Context(), e.pool, p)
	if err != nil {
		t.Fatal(err)
	}
	return *receipt.TaskID
}

func (e *env) claimMany(t testing.TB, db gen.DB, lease uuid.UUID, maxTasks int, queues ...string) []gen.ClaimedTask {
	t.Helper()
	claimed, err := gen.Claim(t.Context(), db, gen.ClaimParams{LeaseID: lease, Queues: queues, MaxTasks: &maxTasks, Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	return claimed
}

// L1: claim orders tasks by queue (in the order given), then by higher priority, then by earlier due time, then by ID. It does not return
// tasks that are not yet due.
func TestClaimOrder(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	clock.stop(t, now)
	early, late := now.Add(-2*time.Hour), now.Add(-time.Hour)
	other := e.add(t, gen.EnqueueParams{Queue: ptr("other"), Priority: ptr(100)})
	e.add(t, gen.EnqueueParams{Priority: ptr(100), Delay: ptr(time.Second)})
	e.add(t, gen.EnqueueParams{Queue: ptr("not asked for")})
	low := e.add(t, gen.EnqueueParams{Priority: ptr(-5), RunAfter: &early})
	lateTask := e.add(t, gen.EnqueueParams{RunAfter: &late})
	earlyTask := e.add(t, gen.EnqueueParams{RunAfter: &early})
	twins := []uuid.UUID{e.add(t, gen.EnqueueParams{Priority: ptr(7)}), e.add(t, gen.EnqueueParams{Priority: ptr(7)})}
	if twins[0].String() > twins[1].String() {
		twins[0], twins[1] = twins[1], twins[0]
	}
	var got []uuid.UUID
	for _, c := range e.claimMany(t, e.pool, e.lease(t, time.Hour), 100, "default", "other") {
		got = append(got, c.ID)
	}
	want := []uuid.UUID{twins[0], twins[1], earlyTask, lateTask, low, other}
	if show(got) != show(want) {
		t.Errorf("claimed %s, want %s", show(got), show(want))
	}
	clock.forward(t, time.Second)
	if rest := e.claimMany(t, e.pool, e.lease(t, time.Hour), 100, "default"); len(rest) != 1 {
		t.Errorf("when it was due, claim gave %s", show(rest))
	}
	checkInvariants(t, e.pool)
}

// L1: a claim skips rows that an uncommitted claim has locked, and never waits.
func TestClaimSkipsLockedRows(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	first, second := e.add(t, gen.EnqueueParams{}), e.add(t, gen.EnqueueParams{Delay: ptr(time.Microsecond)})
	lease := e.lease(t, time.Hour)
	tx, err := e.session(t, readCommitted).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if c := e.claimMany(t, tx, lease, 1); len(c) != 1 || c[0].ID != first {
		t.Fatalf("claimed %s", show(c))
	}
	impatient := e.session(t, readCommitted)
	exec(t, impatient, "set lock_timeout = '1ms'")
	if c := e.claimMany(t, impatient, e.lease(t, time.Hour), 10); len(c) != 1 || c[0].ID != second {
		t.Errorf("claimed %s, want %s", show(c), second)
	}
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	if c := e.claimMany(t, e.pool, lease, 10); len(c) != 1 || c[0].ID != first || c[0].Attempt != 1 {
		t.Errorf("claimed %s, want %s", show(c), first)
	}
}

// L2: claiming a task, reclaiming it from an expired lease or calling hand_back invalidates its previous lease number. An outcome with an
// old number changes nothing, and does not wait for the task's current worker. This covers Case15 of docs/cases.md.
func TestLeaseNumberFences(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	id := e.add(t, gen.EnqueueParams{})
	dead := e.lease(t, time.Hour)
	zombie := e.claim(t, e.pool, dead, id)
	e.expire(t, dead)
	if r := e.reap(t, e.pool); r.Requeued != 1 {
		t.Fatalf("reaped %s", show(r))
	}
	current := e.claim(t, e.pool, e.lease(t, time.Hour), id)
	if current.LeaseNumber != zombie.LeaseNumber+2 || current.Attempt != 2 {
		t.Errorf("claimed %s after %s", show(current), show(zombie))
	}
	before := e.task(t, id)
	tx, err := e.session(t, readCommitted).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	e.complete(t, tx, current)
	impatient := e.session(t, readCommitted)
	exec(t, impatient, "set lock_timeout = '1ms'")
	e.wantFenced(t, impatient, zombie)
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	if after := e.task(t, id); show(after) != show(before) {
		t.Errorf("a zombie changed %s to %s", show(before), show(after))
	}
	e.complete(t, e.pool, current)
	e.wantFenced(t, e.pool, current)
	checkInvariants(t, e.pool)
}

// wantFenced checks that complete, complete_many, fail, snooze and set_progress all reject the lease number of claim c as outdated.
func (e *env) wantFenced(t testing.TB, db gen.DB, c gen.ClaimedTask) {
	t.Helper()
	ctx := t.Context()
	complete, err := gen.Complete(ctx, db, gen.CompleteParams{TaskID: c.ID, LeaseNumber: c.LeaseNumber, Namespace: &e.ns})
	if err != nil || complete != gen.WriteResultLeaseLost {
		t.Errorf("complete: %s, %v", complete, err)
	}
	many, err := gen.CompleteMany(ctx, db, gen.CompleteManyParams{TaskIDs: []uuid.UUID{c.ID}, LeaseNumbers: []int{c.LeaseNumber}, Namespace: &e.ns})
	if err != nil || len(many) != 1 || many[0] != c.ID {
		t.Errorf("complete_many: %s, %v", show(many), err)
	}
	fail, err := gen.Fail(ctx, db, gen.FailParams{TaskID: c.ID, LeaseNumber: c.LeaseNumber, Error: "x", Namespace: &e.ns})
	if err != nil || fail.Result != gen.WriteResultLeaseLost {
		t.Errorf("fail: %s, %v", show(fail), err)
	}
	snooze, err := gen.Snooze(ctx, db, gen.SnoozeParams{TaskID: c.ID, LeaseNumber: c.LeaseNumber, Namespace: &e.ns})
	if err != nil || snooze != gen.WriteResultLeaseLost {
		t.Errorf("snooze: %s, %v", snooze, err)
	}
	progress, err := gen.SetProgress(ctx, db, gen.SetProgressParams{TaskID: c.ID, LeaseNumber: c.LeaseNumber, Progress: []byte("1"), Namespace: &e.ns})
	if err != nil || progress != gen.WriteResultLeaseLost {
		t.Errorf("set_progress: %s, %v", progress, err)
	}
}

// expire ends a lease now.
func (e *env) expire(t testing.TB, lease uuid.UUID) {
	t.Helper()
	exec(t, e.pool, "update pgqueue.lease set renewed_at = 'epoch', expires_at = 'epoch' where namespace = $1::text and id = $2::uuid", e.ns, lease.String())
}

// L2: an outcome that has to wait for another write to its task is still written.
func TestCompleteManyWaits(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	id := e.add(t, gen.EnqueueParams{})
	task := e.claim(t, e.pool, e.lease(t, time.Hour), id)
	tx, err := e.session(t, readCommitted).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	exec(t, tx, "select pgqueue.cancel($1::uuid, $2::text)", id, e.ns)
	conn := e.session(t, readCommitted)
	lost := make(chan []uuid.UUID, 1)
	go func() {
		ids, err := gen.CompleteMany(t.Context(), conn, gen.CompleteManyParams{
			TaskIDs: []uuid.UUID{id}, LeaseNumbers: []int{task.LeaseNumber}, Namespace: &e.ns,
		})
		if err != nil {
			t.Errorf("complete_many: %v", err)
		}
		lost <- ids
	}()
	pgtest.WaitBlocked(t, e.pool, conn.PgConn().PID())
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	if ids := wait(t, lost); len(ids) > 0 {
		t.Errorf("the outcome of %s was refused", show(ids))
	}
	checkInvariants(t, e.pool)
}

// A session caches query plans while the tables are small. Those plans must still look up tasks by ID after the tables have grown, even if
// ANALYZE has not run.
func TestPlansOutliveSmallTables(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	conn, lease := e.session(t, readCommitted), e.lease(t, time.Hour)
	exec(t, e.pool, "alter table pgqueue.task_live set (autovacuum_enabled = false)")
	exec(t, e.pool, "alter table pgqueue.unique_lock set (autovacuum_enabled = false)")
	work := func(tx gen.DB) {
		claimed := e.claimMany(t, tx, lease, 3)
		p := gen.CompleteManyParams{Namespace: &e.ns}
		for _, task := range claimed[1:] {
			p.TaskIDs, p.LeaseNumbers = append(p.TaskIDs, task.ID), append(p.LeaseNumbers, task.LeaseNumber)
		}
		if _, err := gen.CompleteMany(t.Context(), tx, p); err != nil {
			t.Fatal(err)
		}
		e.complete(t, tx, claimed[0])
	}
	add := func(n int) {
		exec(t, e.pool, `select pgqueue.enqueue('work', active_key => gen_random_uuid()::text, namespace => $1::text)
			from generate_series(1, $2::integer)`, e.ns, n)
	}
	// Call discard while the tables are small, too. Both discard and complete call _on_ended, so complete will later reuse any plans that
	// the session caches for _on_ended now.
	for range 10 {
		e.discard(t, conn, e.create(t, e.active("k")))
	}
	for range 10 {
		add(3)
		work(conn)
	}
	const many = 3000
	add(many)
	tx, err := conn.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const walked = `select sum(pg_stat_get_xact_tuples_returned(indexrelid))::bigint from pg_index
		where indrelid in ('pgqueue.task_live'::regclass, 'pgqueue.unique_lock'::regclass)`
	before := value[int64](t, tx, walked)
	work(tx)
	if n := value[int64](t, tx, walked) - before; n > many/10 {
		t.Errorf("3 tasks of %d cost a walk over %d index entries", many, n)
	}
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// L3: a renewal rewrites the lease's row and no task row, however many tasks run under it.
func TestRenewalRewritesNoTask(t *testing.T) {
	notOnCitus(t, "the statistics of the rows are on the other nodes")
	t.Parallel()
	e := newEnv(t)
	exec(t, e.pool, "select pgqueue.enqueue('work', namespace => $1::text) from generate_series(1, 1000)", e.ns)
	lease := e.lease(t, time.Hour)
	if c := e.claimMany(t, e.pool, lease, 1000); len(c) != 1000 {
		t.Fatalf("claimed %d", len(c))
	}
	tx, err := e.pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	// pg_stat_get_xact_tuples_updated can include updates from this session's earlier transactions, so compare its values before and after
	// the renewal.
	const updated = "select pg_stat_get_xact_tuples_updated($1::regclass)"
	leases, tasks := value[int64](t, tx, updated, "pgqueue.lease"), value[int64](t, tx, updated, "pgqueue.task_live")
	renewal, err := gen.RenewLease(t.Context(), tx, gen.RenewLeaseParams{LeaseID: lease, Namespace: &e.ns})
	if err != nil || !renewal.Renewed || len(renewal.Cancelled) != 0 {
		t.Fatalf("renewal %s, %v", show(renewal), err)
	}
	if n := value[int64](t, tx, updated, "pgqueue.lease") - leases; n != 1 {
		t.Errorf("%d lease rows updated, want 1", n)
	}
	if n := value[int64](t, tx, updated, "pgqueue.task_live") - tasks; n != 0 {
		t.Errorf("%d task rows updated, want none", n)
	}
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// L9: no task is claimed from a paused queue until it is resumed. Running tasks continue.
func TestPauseAndResume(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	running := e.add(t, gen.EnqueueParams{})
	task := e.claim(t, e.pool, lease, running)
	pause := func() error {
		return gen.PauseQueue(t.Context(), e.pool, gen.PauseQueueParams{Queue: "default", Namespace: &e.ns})
	}
	for range 2 {
		if err := pause(); err != nil {
			t.Fatal(err)
		}
	}
	waiting := e.add(t, gen.EnqueueParams{})
	if c := e.claimMany(t, e.pool, lease, 10); len(c) != 0 {
		t.Errorf("a paused queue gave %s", show(c))
	}
	e.complete(t, e.pool, task)
	if err := gen.ResumeQueue(t.Context(), e.pool, gen.ResumeQueueParams{Queue: "default", Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
	e.claim(t, e.pool, lease, waiting)
}

// L9: progress and result are stored with the task.
func TestProgressAndResult(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	id := e.add(t, gen.EnqueueParams{Metadata: []byte(`{"who": "me"}`)})
	task := e.claim(t, e.pool, e.lease(t, time.Hour), id)
	written, err := gen.SetProgress(t.Context(), e.pool, gen.SetProgressParams{TaskID: id, LeaseNumber: task.LeaseNumber, Progress: []byte(`{"done": 0.50}`), Namespace: &e.ns})
	if err != nil || written != gen.WriteResultOK {
		t.Fatalf("set_progress: %s, %v", written, err)
	}
	done, err := gen.Complete(t.Context(), e.pool, gen.CompleteParams{TaskID: id, LeaseNumber: task.LeaseNumber, Result: []byte(`[1.0]`), Namespace: &e.ns})
	if err != nil || done != gen.WriteResultOK {
		t.Fatalf("complete: %s, %v", done, err)
	}
	if row := e.task(t, id); string(row.Progress) != `{"done": 0.50}` || string(row.Result) != `[1.0]` || string(row.Metadata) != `{"who": "me"}` {
		t.Errorf("task is %s", show(row))
	}
}

// L1, B1: tasks that are enqueued in one batch are claimed in the batch's order, as if they had been enqueued one after another.
func TestL1_B1_OrderOfBatch(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	keys := strings.Fields("q w e r t z u i o p a s d f g h j k l y x c v b n m")
	var want []uuid.UUID
	for _, r := range e.enqueueMany(t, e.pool, e.actives(keys...)) {
		want = append(want, wantCreated(t, r))
	}
	claimed, err := gen.Claim(t.Context(), e.pool, gen.ClaimParams{LeaseID: e.lease(t, time.Minute), MaxTasks: ptr(100), Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	var got []uuid.UUID
	for _, task := range claimed {
		got = append(got, task.ID)
	}
	if !slices.Equal(got, want) {
		t.Errorf("claimed %s, want %s", got, want)
	}
}

// L9: claim returns a task's scheduled_at, which stays the same when the task is snoozed and claimed again. It defaults to the request's
// run_after, and is null for a task that was enqueued to run immediately.
func TestL9_ScheduledAt(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	past := at.AddDate(-30, 0, 0)
	for name, c := range map[string]struct {
		request request
		want    *time.Time
	}{
		"given":     {request{ScheduledAt: &past}, &past},
		"run_after": {request{RunAfter: &past}, &past},
		"at once":   {request{}, nil},
	} {
		for _, way := range []string{"single", "batch"} {
			e := e.newNamespace()
			r := c.request
			r.TaskName, r.Namespace = "send", &e.ns
			if way == "single" {
				e.create(t, r)
			} else {
				e.enqueueMany(t, e.pool, []batchItem{{request: r}})
			}
			lease := e.lease(t, time.Hour)
			for range 2 {
				claimed, err := gen.Claim(t.Context(), e.pool, gen.ClaimParams{LeaseID: lease, Namespace: &e.ns})
				if err != nil || len(claimed) != 1 || show(claimed[0].ScheduledAt) != show(c.want) {
					t.Fatalf("%s, %s: claimed %s, %v", name, way, show(claimed), err)
				}
				if _, err := gen.Snooze(t.Context(), e.pool, gen.SnoozeParams{TaskID: claimed[0].ID, LeaseNumber: claimed[0].LeaseNumber, Namespace: &e.ns}); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}
