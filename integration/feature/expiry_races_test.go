package integration_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestX3_TheKeyIsFreeAtTheExpiry(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	expiryCases(t, map[string]func(*testing.T, expiryEnv){
		"without maintenance": func(t *testing.T, q expiryEnv) {
			for _, level := range levels {
				conn := q.session(t, level)
				old := wantCreated(t, enqueue(t, conn, q.code()))
				q.clock.forward(t, time.Minute-time.Microsecond)
				wantReused(t, enqueue(t, conn, q.code()), old, gen.DuplicateMatchActive)
				q.clock.forward(t, time.Microsecond)
				if value[bool](t, q.pool, `select held or exists (select from pgqueue.pending_holder('send', 'user:1', $1::text))
					from pgqueue.explain_key('send', 'user:1', namespace => $1::text)`, q.ns) {
					t.Error("the key is shown as held")
				}
			}
			fresh := q.create(t, q.code())
			q.checkNamespace(t)
			q.sweep(t)
			wantReused(t, q.enqueue(t, q.code()), fresh, gen.DuplicateMatchActive)
			q.wantDue(t, fresh)
		},
		"in a batch": func(t *testing.T, q expiryEnv) {
			old := q.create(t, q.code())
			q.clock.forward(t, time.Minute)
			ids := q.enqueueItems(t, `[{"task_name": "send", "active_key": "user:1", "on_duplicate": "LATEST"}, {"task_name": "send", "active_key": "user:1"}]`)
			if ids[0] == old || ids[1] != ids[0] {
				t.Fatalf("the batch got %v, and the expired task is %s", ids, old)
			}
			q.wantDue(t, ids[0])
		},
		"a running holder is followed": func(t *testing.T, q expiryEnv) {
			old := q.wantDue(t, q.create(t, q.code()))[0]
			q.clock.forward(t, time.Minute)
			q.create(t, q.code())
			q.clock.forward(t, time.Minute) // The second task, which waits behind the running one, expires too.
			fresh := q.create(t, q.code())
			q.wantDue(t)
			q.fail(t, q.pool, old, gen.TaskStatusDiscarded)
			q.wantExpired(t, old.ID)
			q.wantDue(t, fresh)
		},
		"an uncommitted claim is followed": func(t *testing.T, q expiryEnv) {
			worker := q.session(t, readCommitted)
			exec(t, worker, "begin")
			old := q.claim(t, worker, q.worker, q.create(t, q.code()))
			q.clock.forward(t, time.Minute)
			fresh := q.create(t, q.code())
			exec(t, worker, "commit")
			q.wantDue(t)
			q.complete(t, q.pool, old)
			q.wantDue(t, fresh)
		},
		"a claim that read the clock before": func(t *testing.T, q expiryEnv) {
			q.create(t, q.code())
			q.clock.forward(t, time.Minute)
			q.create(t, q.code())
			q.clock.stop(t, noon.Add(time.Second))
			q.wantDue(t)
		},
		"an uncommitted takeover": func(t *testing.T, q expiryEnv) {
			q.create(t, q.code())
			q.clock.forward(t, time.Minute)
			producer := q.session(t, readCommitted)
			exec(t, producer, "begin")
			fresh := wantCreated(t, enqueue(t, producer, q.code()))
			q.sweep(t) // Maintenance skips the expired task, because the producer has locked it.
			duplicate := q.startBlockedEnqueue(t, q.session(t, readCommitted), q.code())
			exec(t, producer, "commit")
			got := wait(t, duplicate)
			noError(t, got.err)
			wantReused(t, got.receipt, fresh, gen.DuplicateMatchActive)
			q.sweep(t)
			if got := q.countStatus(t, gen.TaskStatusDiscarded); got != 1 {
				t.Errorf("%d tasks are discarded", got)
			}
		},
		"a renewal that commits after the old expiry": func(t *testing.T, q expiryEnv) {
			r := q.code()
			r.OnDuplicate, r.Payload = new("LATEST"), json.RawMessage("2")
			id := q.create(t, q.code())
			q.clock.forward(t, 59*time.Second)
			snapshot, producer := q.session(t, repeatableRead), q.session(t, readCommitted)
			exec(t, snapshot, "begin")
			exec(t, snapshot, "select from pgqueue.task where namespace = $1::text", q.ns)
			exec(t, producer, "begin")
			enqueue(t, producer, r)
			q.clock.forward(t, time.Second)
			q.sweep(t)
			duplicate := q.startBlockedEnqueue(t, q.session(t, readCommitted), q.code())
			exec(t, producer, "commit")
			got := wait(t, duplicate)
			noError(t, got.err)
			wantReused(t, got.receipt, id, gen.DuplicateMatchActive)
			wantRace(t, errorOf(gen.EnqueueUnique(t.Context(), snapshot, q.code())), "holder_changed")
			exec(t, snapshot, "rollback")
			q.wantDue(t, id)
		},
		"claims that have passed a task find its renewal": func(t *testing.T, q expiryEnv) {
			r := q.code()
			r.OnDuplicate = new("LATEST")
			id := q.create(t, r)
			q.load(t, "-", 700, `"expires_after": "1 s"`)
			producer := q.session(t, readCommitted)
			q.clock.stop(t, noon.Add(time.Minute-time.Millisecond))
			exec(t, producer, "begin")
			enqueue(t, producer, r)
			q.clock.forward(t, time.Millisecond)
			q.wantDue(t) // This claim sees only expired tasks, and saves a scan position past them for later claims to start from.
			exec(t, producer, "commit")
			q.wantDue(t, id)
		},
	})
}
