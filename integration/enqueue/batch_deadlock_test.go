package integration_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// B4, Case45: concurrent batches that list the same keys in opposite orders do not deadlock. The batches use explicit active keys, window
// keys, and keys that a declared task type derives from the payload. Meanwhile, workers settle the tasks and delete the rows of their keys.
// A deadlock would surface as an error.
func TestB4_Case45_OppositeOrders(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	exec(t, e.pool, "select pgqueue.declare_task('declared', active_key_selector => '$.id', namespace => $1::text)", e.ns)
	const sessions, keys = 8, 6
	rounds := slow.Size(20, 100)
	batchOf := func(session, round int) []batchItem {
		var all []batchItem
		for i := range keys {
			item := batchItem{request: e.active(fmt.Sprint(i))}
			switch kind := (session/2 + round) % 4; {
			case kind == 1:
				item.WindowKey, item.WindowLength = ptr(fmt.Sprint(round, i)), ptr(time.Hour)
			case kind == 2 && i%2 == 0:
				item = batchItem{request: request{TaskName: "declared", Payload: []byte(fmt.Sprintf(`{"id": %d}`, i))}}
			}
			all = append(all, item)
		}
		if session%2 == 1 {
			slices.Reverse(all)
		}
		return all
	}
	var all sync.WaitGroup
	created, reused := make([]int, sessions), make([]int, sessions)
	for session := range sessions {
		conn := e.session(t, readCommitted)
		all.Go(func() {
			for round := range rounds {
				got, err := gen.EnqueueMany(t.Context(), conn, e.batch(batchOf(session, round), continueOnConflict))
				if err != nil || len(got) != keys {
					t.Errorf("session %d, round %d: %d receipts, %v", session, round, len(got), err)
					return
				}
				for _, r := range got {
					switch r.Disposition {
					case gen.DispositionCreated:
						created[session]++
					case gen.DispositionReused:
						reused[session]++
					default:
						// Two rejections are expected. PQ001: the window key was used for a different request. PQ002: the window key points
						// to one task, while another task holds the active key.
						if *r.ErrorCode != "PQ002" && *r.ErrorCode != "PQ001" {
							t.Errorf("session %d, round %d: %s", session, round, show(r))
						}
					}
				}
			}
		})
	}
	over, stop := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	for worker := range 2 {
		conn := e.session(t, readCommitted)
		workers.Go(func() { e.settleAll(t, over, conn, worker) })
	}
	all.Wait()
	stop()
	workers.Wait()
	for session := range sessions {
		if created[session]+reused[session] == 0 {
			t.Errorf("session %d got no task at all", session)
		}
	}
	checkInvariants(t, e.pool)
}

// settleAll claims tasks until its context is canceled. It completes half of them and discards the rest. It also calls release_stale
// periodically, to delete the key rows of settled tasks.
func (e *env) settleAll(t *testing.T, over context.Context, conn *pgx.Conn, worker int) {
	ctx := context.WithoutCancel(over)
	lease, err := gen.OpenLease(ctx, conn, gen.OpenLeaseParams{Worker: fmt.Sprint(worker), Length: ptr(time.Hour), Namespace: &e.ns})
	for i := 0; err == nil && over.Err() == nil; i++ {
		var claimed []gen.ClaimedTask
		claimed, err = gen.Claim(ctx, conn, gen.ClaimParams{LeaseID: lease, MaxTasks: ptr(2), Namespace: &e.ns})
		for j, task := range claimed {
			if err == nil && (i+j)%2 == 0 {
				_, err = gen.Complete(ctx, conn, gen.CompleteParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Namespace: &e.ns})
			} else if err == nil {
				_, err = gen.Fail(ctx, conn, gen.FailParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Error: "boom", Discard: ptr(true), Namespace: &e.ns})
			}
		}
		if err == nil && i%8 == 0 {
			_, err = gen.ReleaseStale(ctx, conn, gen.ReleaseStaleParams{Namespace: &e.ns})
		}
	}
	if err != nil {
		t.Errorf("worker %d: %v", worker, err)
	}
}

// batchResult is the result of a batch that ran concurrently with the test.
type batchResult struct {
	receipts []gen.Receipt
	err      error
}

// sendBatch enqueues a batch in a goroutine, and returns once the batch is blocked on a lock. The channel receives the batch's result.
func (e *env) sendBatch(t *testing.T, conn *pgx.Conn, all []batchItem, options ...batchOption) <-chan batchResult {
	t.Helper()
	// Disable the fast path of _batch, which waits briefly for a locked key and then starts over. WaitBlocked could mistake that brief wait
	// for the one that the test needs. _batch skips the fast path if citus.version is set, so set a dummy value unless the server runs
	// Citus.
	exec(t, conn, "select set_config('citus.version', 'test', false) where current_setting('citus.version', true) is null")
	done := make(chan batchResult, 1)
	ctx := t.Context()
	go func() {
		receipts, err := gen.EnqueueMany(ctx, conn, e.batch(all, options...))
		done <- batchResult{receipts, err}
	}()
	pgtest.WaitBlocked(t, e.pool, conn.PgConn().PID())
	return done
}

// B4: a batch must lock its keys in the lock order, even a stale key (one whose task has settled). Here the key low is stale, and the first
// batch has to wait for the key high. If it had not locked low before waiting, a second batch could take low in the meantime. The first
// batch would then hold high and wait for low, while the second held low and waited for high.
func TestB4_ComesBackForALowerKey(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	keys := keysInOrder(t, e.pool, 3)
	low, middle, high := keys[0], keys[1], keys[2]
	old := e.create(t, e.active(low))
	e.leaveStale(t, func() { e.discard(t, e.pool, old) })

	holdsHigh, holdsMiddle := e.session(t, readCommitted), e.session(t, readCommitted)
	for conn, key := range map[*pgx.Conn]string{holdsHigh: high, holdsMiddle: middle} {
		exec(t, conn, "begin")
		wantCreated(t, enqueue(t, conn, e.active(key)))
	}
	one, two := e.session(t, readCommitted), e.session(t, readCommitted)
	first := e.sendBatch(t, one, e.actives(high, low))
	exec(t, e.pool, "select pgqueue.release_stale(namespace => $1::text)", e.ns)
	second := e.sendBatch(t, two, e.actives(low, middle, high))
	exec(t, holdsHigh, "rollback")
	// The first batch can now take the high key. Wait until that batch has finished, or is blocked by a session other than holdsHigh. The
	// latter happens only if the first batch failed to lock the low key earlier, in which case the second batch holds that key by now.
	for {
		look, err := pgtest.Look(t.Context(), e.pool, one.PgConn().PID())
		if err != nil {
			t.Fatal(err)
		}
		if look.Idle() || look.Blocked && !slices.Contains(look.BlockedBy, holdsHigh.PgConn().PID()) {
			break
		}
	}
	exec(t, holdsMiddle, "rollback")
	for name, done := range map[string]<-chan batchResult{"first": first, "second": second} {
		if got := wait(t, done); got.err != nil {
			t.Errorf("the %s batch: %v", name, got.err)
		}
	}
	if n := e.tasks(t); n != 4 {
		t.Errorf("%d tasks, want the discarded one and three", n)
	}
	checkInvariants(t, e.pool)
}

// A10, B4: while a batch waits for its first key, another task with the batch's second key is created and finishes. The batch's task for
// the second key must have a created_at no earlier than that task's finished_at. Otherwise the two tasks would appear to have held the key
// at the same time.
func TestB4_CreatedAfterTheLastHolder(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	keys := keysInOrder(t, e.pool, 2)
	first := e.session(t, readCommitted)
	exec(t, first, "begin")
	wantCreated(t, enqueue(t, first, e.active(keys[0])))
	done := e.sendBatch(t, e.session(t, readCommitted), e.actives(keys[0], keys[1]))

	other := e.create(t, e.active(keys[1]))
	e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), other))
	exec(t, first, "rollback")
	got := wait(t, done)
	if got.err != nil {
		t.Fatal(got.err)
	}
	created := e.task(t, wantCreated(t, got.receipts[1]))
	if ended := e.task(t, other).FinishedAt; created.CreatedAt.Before(*ended) || !got.receipts[1].CreatedAt.Equal(created.CreatedAt) {
		t.Errorf("created at %s, receipt %s, the other ended at %s", created.CreatedAt, got.receipts[1].CreatedAt, ended)
	}
	checkInvariants(t, e.pool)
}

// B4: a batch and a single enqueue that need the same window key and the same active key do not deadlock. Both must lock window keys before
// active keys. The batch lists the window key last, and is blocked on a second active key when the single enqueue starts. If the batch
// locked its keys in input order, it would hold the shared active key, the single enqueue would take the window key, and each would wait
// for the other.
func TestB4_BatchAndSingleWithBothKeys(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	keys := keysInOrder(t, e.pool, 2)
	first := e.session(t, readCommitted)
	exec(t, first, "begin")
	wantCreated(t, enqueue(t, first, e.active(keys[1])))
	batch := e.sendBatch(t, e.session(t, readCommitted), append(e.actives(keys...), batchItem{request: e.window("w", time.Hour)}))
	both := e.window("w", time.Hour)
	both.ActiveKey = &keys[0]
	single := e.startBlockedEnqueue(t, e.session(t, readCommitted), both)
	exec(t, first, "commit")
	// The two requests for the window key differ, so one of them gets the key and the other is rejected with PQ001.
	if codes := codeOf(wait(t, batch).err) + codeOf(wait(t, single).err); codes != "PQ001" {
		t.Errorf("the errors are %q, want one PQ001", codes)
	}
	checkInvariants(t, e.pool)
}

// B1, B4: the unique_lock row of a stale key (one whose task has settled) is deleted while a batch waits for another key. The batch must
// still take the key whose row was deleted, and create exactly one task for it.
func TestB4_StaleKeyVanishes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	// The busy key, which an open transaction will hold, precedes the stale key in the lock order. So the batch reads the stale key's row,
	// but blocks on the busy key before it can lock that row.
	keys := value[[]string](t, e.pool, "select array(select k from unnest('{a,b,c}'::text[]) k order by pgqueue._lock_key('send', k))")
	busy, stale := keys[0], keys[1]
	old := e.create(t, e.active(stale))
	e.leaveStale(t, func() { e.discard(t, e.pool, old) })
	first := e.session(t, readCommitted)
	exec(t, first, "begin")
	held := wantCreated(t, enqueue(t, first, e.active(busy)))

	done := e.sendBatch(t, e.session(t, readCommitted), e.actives(stale, busy, keys[2], stale))
	if released := value[int64](t, e.pool, "select pgqueue.release_stale(namespace => $1::text)", e.ns); released != 1 {
		t.Fatalf("released %d keys, want the stale one", released)
	}
	exec(t, first, "commit")
	got := wait(t, done)
	if got.err != nil {
		t.Fatal(got.err)
	}
	created := wantCreated(t, got.receipts[0])
	wantReused(t, got.receipts[1], held, gen.DuplicateMatchActive)
	wantCreated(t, got.receipts[2])
	wantReused(t, got.receipts[3], created, gen.DuplicateMatchActive)
	checkInvariants(t, e.pool)
}

// B4: a batch with wait => false still waits briefly for each locked key before it skips the key, so it must take its keys in the lock
// order. Otherwise the brief wait could form a cycle with a transaction that waits for the batch, and the deadlock check could abort that
// transaction.
func TestB4_SkippingBatchKeepsTheOrder(t *testing.T) {
	notOnCitus(t, "the trigger would have to be on the shards")
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	exec(t, e.pool, `create table public.taken (n serial, key uuid);
		create function public.record() returns trigger language plpgsql as 'begin insert into public.taken (key) values (new.key); return new; end';
		create trigger record after insert on pgqueue.unique_lock for each row execute function public.record()`)
	keys := keysInOrder(t, e.pool, 4)
	other := e.session(t, readCommitted)
	exec(t, other, "begin")
	wantCreated(t, enqueue(t, other, e.active(keys[1])))
	got := e.enqueueMany(t, e.pool, e.actives(keys[3], keys[1], keys[0], keys[2]), noWait, continueOnConflict)
	wantRejection(t, got[1], "40001")
	if !value[bool](t, e.pool, "select count(*) = 3 and array_agg(key order by n) = array_agg(key order by key) from public.taken") {
		t.Error("the three free keys were not taken in byte order")
	}
}
