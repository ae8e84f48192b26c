package integration_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// B1: a batch item repeats an earlier request that had both a window key and an active key. That request's task has settled, but the window
// key still matches. The item's receipt is therefore REUSED with the settled task, even though a later item in the batch creates a new
// holder for the active key.
func TestB1_ReplayBeforeNewHolder(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	for _, level := range levels {
		e := e.newNamespace()
		both := e.window("w", time.Hour)
		both.ActiveKey = ptr("k")
		first := e.create(t, both)
		e.discard(t, e.pool, first)
		got := e.enqueueMany(t, e.session(t, level), []batchItem{{request: both}, {request: e.active("k")}})
		wantReused(t, got[0], first, gen.DuplicateMatchWindow)
		wantCreated(t, got[1])
	}
}

// B3, I8: at REPEATABLE READ, a batch item gets a race error (SQLSTATE 40001) if its window was pruned or its key's holder was discarded
// after the snapshot. A single enqueue gets the same error.
func TestB3_I8_KeysDeletedAfterTheSnapshot(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	both, latest := e.window("w", time.Minute), e.active("ends")
	both.ActiveKey, latest.OnDuplicate = ptr("k"), ptr("LATEST")
	e.create(t, both)
	ends := e.create(t, latest)
	clock.forward(t, time.Hour)
	conn := e.session(t, levels[1])
	exec(t, conn, "begin")
	value[int](t, conn, "select count(*) from pgqueue.task")
	exec(t, e.pool, "select pgqueue.prune(namespace => $1::text)", e.ns)
	e.discard(t, e.pool, ends)
	for _, r := range []request{both, latest} {
		wantRejection(t, e.enqueueMany(t, conn, []batchItem{{request: r}}, continueOnConflict)[0], "40001")
	}
}

// A13, C1: an item with a new window key and an already held active key opens a window that points to the holder. The batch locks neither
// the holder nor its active key, so a second such batch does not have to wait.
func TestA13_LinkingBatchLocksNoKey(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	for _, level := range levels {
		e := e.newNamespace()
		held := e.create(t, e.active("k"))
		for _, window := range []string{"first", "second"} {
			both := e.window(window, time.Hour)
			both.ActiveKey = ptr("k")
			conn := e.session(t, level)
			exec(t, conn, "begin")
			wantReused(t, e.enqueueMany(t, conn, []batchItem{{request: both}}, noWait)[0], held, gen.DuplicateMatchActive)
		}
	}
}

// B4: a batch that adds existing tasks to a group locks those tasks (see _pin_tasks) only after it has taken its keys. A manual retry also
// locks the key before the task, so the opposite order could deadlock with it.
func TestB4_GroupBatchRacesRetry(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	replay, fresh := e.window("w", time.Hour), e.window("v", time.Hour)
	replay.ActiveKey, fresh.ActiveKey = ptr("k"), ptr("k")
	old := e.create(t, replay)
	e.discard(t, e.pool, old)
	exec(t, e.pool, "select pgqueue.prune(namespace => $1::text)", e.ns)
	group := value[uuid.UUID](t, e.pool, `select task_id from pgqueue.open_group('{"task_name": "last"}', $1::text)`, e.ns)
	other, conn := e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, other, "begin")
	enqueue(t, other, e.window("v", time.Hour))
	done := e.sendBatch(t, conn, []batchItem{{request: replay}, {request: fresh}}, func(p *gen.EnqueueManyParams) { p.GroupID = &group })
	exec(t, e.pool, "select from pgqueue.task where namespace = $1::text and id = $2::uuid for update nowait", e.ns, old)
	exec(t, e.pool, "select pgqueue.retry($2::uuid, namespace => $1::text)", e.ns, old)
	exec(t, other, "rollback")
	if got := wait(t, done); got.err != nil {
		t.Fatal(got.err)
	}
}

// B1: a batch item repeats an earlier request that had both a window key and an active key. The earlier request's task has settled. The
// item is rejected if a preceding item in the same batch has created a new holder for the active key.
func TestB1_ReplayAfterNewHolder(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	both := e.window("w", time.Hour)
	both.ActiveKey = ptr("k")
	e.discard(t, e.pool, e.create(t, both))
	got := e.enqueueMany(t, e.pool, []batchItem{{request: e.active("k")}, {request: both}}, continueOnConflict)
	wantCreated(t, got[0])
	wantRejection(t, got[1], "PQ002")
}

// B1: a batch's tasks are claimed in input order, even if one is inserted after the others. Here the third item is inserted last, because
// it can take the key "k" only after the second item has been rejected.
func TestB1_DependentItemKeepsInputOrder(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	first, conflicting := e.window("w", time.Hour), e.window("w", time.Hour)
	conflicting.ActiveKey = ptr("k")
	items := append([]batchItem{{request: first}, {request: conflicting}}, e.actives("k", "last")...)
	got := e.enqueueMany(t, e.pool, items, continueOnConflict)
	wantRejection(t, got[1], "PQ001")
	lease := e.lease(t, time.Hour)
	for _, i := range []int{0, 2, 3} {
		next := value[uuid.UUID](t, e.pool, "select id from pgqueue.claim($1::uuid, max_tasks => 1, namespace => $2::text)", lease, e.ns)
		if next != wantCreated(t, got[i]) {
			t.Errorf("task %s was claimed before item %d", next, i+1)
		}
	}
}

// W2: if a batch has to wait for another transaction that holds one of its active keys, the validity period of the batch's window key
// starts after that wait.
func TestW2_BatchWindowBeginsAfterTheWait(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	other := e.session(t, readCommitted)
	exec(t, other, "begin")
	enqueue(t, other, e.active("k"))
	r := e.window("w", time.Hour)
	done := e.sendBatch(t, e.session(t, readCommitted), []batchItem{{request: r}, {request: e.active("k")}})
	clock.forward(t, 2*time.Hour)
	exec(t, other, "rollback")
	got := wait(t, done)
	if got.err != nil {
		t.Fatal(got.err)
	}
	wantReused(t, e.enqueue(t, r), wantCreated(t, got.receipts[0]), gen.DuplicateMatchWindow)
}

// B1: if a window has expired, the first item with its key creates a task and opens a new window. Later requests with the key reuse that
// task.
func TestB1_ExpiredWindow(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	r := e.window("w", time.Hour)
	e.create(t, r)
	clock.forward(t, time.Hour)
	got := e.enqueueMany(t, e.pool, []batchItem{{request: r}, {request: r}})
	id := wantCreated(t, got[0])
	wantReused(t, got[1], id, gen.DuplicateMatchWindow)
	wantReused(t, e.enqueue(t, r), id, gen.DuplicateMatchWindow)
}
