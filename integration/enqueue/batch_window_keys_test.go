package enqueue_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// B1: a batch item repeats an earlier request that had both a window key and an active key. That request's task has settled, but the window
// key still matches. The item's receipt is therefore REUSED with the settled task, even though a later item in the batch creates a new
// holder for the active key.
func TestB1_ReplayBeforeNewHolder(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	for _, level := range Levels {
		e := e.NewNamespace()
		both := e.Window("w", time.Hour)
		both.ActiveKey = new("k")
		first := e.Create(t, both)
		e.Discard(t, e.Pool, first)
		got := e.EnqueueMany(t, e.Session(t, level), []BatchItem{{Request: both}, {Request: e.Active("k")}})
		WantReused(t, got[0], first, gen.DuplicateMatchWindow)
		WantCreated(t, got[1])
	}
}

// B3, I8: at REPEATABLE READ, a batch item gets a race error (SQLSTATE 40001) if its window was pruned or its key's holder was discarded
// after the snapshot. A single enqueue gets the same error.
func TestB3_I8_KeysDeletedAfterTheSnapshot(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	both, latest := e.Window("w", time.Minute), e.Active("ends")
	both.ActiveKey, latest.OnDuplicate = new("k"), new("LATEST")
	e.Create(t, both)
	ends := e.Create(t, latest)
	clock.Forward(t, time.Hour)
	conn := e.Session(t, Levels[1])
	Exec(t, conn, "begin")
	Value[int](t, conn, "select count(*) from pgqueue.task")
	Exec(t, e.Pool, "select pgqueue.prune(namespace => $1::text)", e.NS)
	e.Discard(t, e.Pool, ends)
	for _, r := range []Request{both, latest} {
		WantRejection(t, e.EnqueueMany(t, conn, []BatchItem{{Request: r}}, ContinueOnConflict)[0], "40001")
	}
}

// B1, I3: above READ COMMITTED, a key whose holder has ended or expired takes only its own item out of the bulk insert. A row's xmin tells
// which subtransaction wrote it, and each item that is enqueued singly has its own.
func TestB1_I3_OldKeyLeavesOthersInBulk(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	expiring := e.Active("expired")
	expiring.ExpiresAfter = new(time.Minute)
	e.Create(t, expiring)
	for _, key := range []string{"stale", "deleted"} {
		id := e.Create(t, e.Active(key))
		tx := e.Session(t, ReadCommitted)
		Exec(t, tx, "begin")
		Exec(t, tx, "select from pgqueue.unique_lock where namespace = $1::text for update", e.NS) // so that the key's row remains
		e.Discard(t, e.Pool, id)
		Exec(t, tx, "commit")
	}
	clock.Forward(t, time.Hour)
	conn := e.Session(t, RepeatableRead)
	Exec(t, conn, "begin")
	Exec(t, conn, "select from pgqueue.unique_lock where namespace = $1::text", e.NS)
	Exec(t, e.Pool, "delete from pgqueue.unique_lock where namespace = $1::text and key = pgqueue._lock_key($2::text, 'deleted')",
		e.NS, expiring.TaskName)
	keys := []string{"new 1", "expired", "new 2", "stale", "deleted", "new 3"}
	var items []BatchItem
	for _, key := range keys {
		items = append(items, BatchItem{Request: e.Active(key)})
	}
	for i, receipt := range e.EnqueueMany(t, conn, items, ContinueOnConflict) {
		if keys[i] == "deleted" {
			WantRejection(t, receipt, "40001")
		} else {
			WantCreated(t, receipt)
		}
	}
	Exec(t, conn, "commit")
	if n := Value[int](t, e.Pool, `select count(distinct xmin::text) from pgqueue.task_live
		where namespace = $1::text and active_key <> 'expired' and status = 'READY'`, e.NS); n != 1 {
		t.Errorf("the tasks of the new and stale keys were inserted by %d subtransactions, want 1", n)
	}
	e.CheckNamespace(t)
}

// A13, C1: an item with a new window key and an already held active key opens a window that points to the holder. The batch locks neither
// the holder nor its active key, so a second such batch does not have to wait.
func TestA13_LinkingBatchLocksNoKey(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	for _, level := range Levels {
		e := e.NewNamespace()
		held := e.Create(t, e.Active("k"))
		for _, window := range []string{"first", "second"} {
			both := e.Window(window, time.Hour)
			both.ActiveKey = new("k")
			conn := e.Session(t, level)
			Exec(t, conn, "begin")
			WantReused(t, e.EnqueueMany(t, conn, []BatchItem{{Request: both}}, NoWait)[0], held, gen.DuplicateMatchActive)
		}
	}
}

// B4: a batch that adds existing tasks to a group locks those tasks (see _pin_tasks) only after it has taken its keys. A manual retry also
// locks the key before the task, so the opposite order could deadlock with it.
func TestB4_GroupBatchRacesRetry(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	replay, fresh := e.Window("w", time.Hour), e.Window("v", time.Hour)
	replay.ActiveKey, fresh.ActiveKey = new("k"), new("k")
	old := e.Create(t, replay)
	e.Discard(t, e.Pool, old)
	Exec(t, e.Pool, "select pgqueue.prune(namespace => $1::text)", e.NS)
	group := Value[uuid.UUID](t, e.Pool, `select task_id from pgqueue.open_group('{"task_name": "last"}', $1::text)`, e.NS)
	other, conn := e.Session(t, ReadCommitted), e.Session(t, ReadCommitted)
	Exec(t, other, "begin")
	Enqueue(t, other, e.Window("v", time.Hour))
	done := sendBatch(t, e, conn, []BatchItem{{Request: replay}, {Request: fresh}}, func(p *gen.EnqueueManyParams) { p.GroupID = &group })
	Exec(t, e.Pool, "select from pgqueue.task where namespace = $1::text and id = $2::uuid for update nowait", e.NS, old)
	Exec(t, e.Pool, "select pgqueue.retry($2::uuid, namespace => $1::text)", e.NS, old)
	Exec(t, other, "rollback")
	if got := Wait(t, done); got.err != nil {
		t.Fatal(got.err)
	}
}

// B1: a batch item repeats an earlier request that had both a window key and an active key. The earlier request's task has settled. The
// item is rejected if a preceding item in the same batch has created a new holder for the active key.
func TestB1_ReplayAfterNewHolder(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	both := e.Window("w", time.Hour)
	both.ActiveKey = new("k")
	e.Discard(t, e.Pool, e.Create(t, both))
	got := e.EnqueueMany(t, e.Pool, []BatchItem{{Request: e.Active("k")}, {Request: both}}, ContinueOnConflict)
	WantCreated(t, got[0])
	WantRejection(t, got[1], "PQ002")
}

// B1: a batch's tasks are claimed in input order, even if one is inserted after the others. Here the third item is inserted last, because
// it can take the key "k" only after the second item has been rejected.
func TestB1_DependentItemKeepsInputOrder(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	first, conflicting := e.Window("w", time.Hour), e.Window("w", time.Hour)
	conflicting.ActiveKey = new("k")
	items := append([]BatchItem{{Request: first}, {Request: conflicting}}, e.Actives("k", "last")...)
	got := e.EnqueueMany(t, e.Pool, items, ContinueOnConflict)
	WantRejection(t, got[1], "PQ001")
	lease := e.Lease(t, time.Hour)
	for _, i := range []int{0, 2, 3} {
		next := Value[uuid.UUID](t, e.Pool, "select id from pgqueue.claim($1::uuid, max_tasks => 1, namespace => $2::text)", lease, e.NS)
		if next != WantCreated(t, got[i]) {
			t.Errorf("task %s was claimed before item %d", next, i+1)
		}
	}
}

// W2: if a batch has to wait for another transaction that holds one of its active keys, the validity period of the batch's window key
// starts after that wait.
func TestW2_BatchWindowBeginsAfterTheWait(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	other := e.Session(t, ReadCommitted)
	Exec(t, other, "begin")
	Enqueue(t, other, e.Active("k"))
	r := e.Window("w", time.Hour)
	done := sendBatch(t, e, e.Session(t, ReadCommitted), []BatchItem{{Request: r}, {Request: e.Active("k")}})
	clock.Forward(t, 2*time.Hour)
	Exec(t, other, "rollback")
	got := Wait(t, done)
	if got.err != nil {
		t.Fatal(got.err)
	}
	WantReused(t, e.Enqueue(t, r), WantCreated(t, got.receipts[0]), gen.DuplicateMatchWindow)
}

// B1: if a window has expired, the first item with its key creates a task and opens a new window. Later requests with the key reuse that
// task.
func TestB1_ExpiredWindow(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	r := e.Window("w", time.Hour)
	e.Create(t, r)
	clock.Forward(t, time.Hour)
	got := e.EnqueueMany(t, e.Pool, []BatchItem{{Request: r}, {Request: r}})
	id := WantCreated(t, got[0])
	WantReused(t, got[1], id, gen.DuplicateMatchWindow)
	WantReused(t, e.Enqueue(t, r), id, gen.DuplicateMatchWindow)
}
