package feature_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// runWithFollower starts a task with the key user:1, and returns its ID. A follower that expires after a second then takes over the key.
func runWithFollower(t *testing.T, q ExpiryEnv) string {
	t.Helper()
	running := Value[string](t, q.Pool, "select task_id::text from pgqueue.enqueue('send', active_key => 'user:1', namespace => $1)", q.NS)
	Exec(t, q.Pool, "select pgqueue.claim(pgqueue.open_lease('w', '1 hour', namespace => $1::text), namespace => $1::text)", q.NS)
	Exec(t, q.Pool, `select pgqueue.enqueue('send', active_key => 'user:1', on_duplicate => 'LATEST', expires_after => '1 second',
		namespace => $1)`, q.NS)
	return running
}

// wantHolderEverywhere checks that the calls that read the key user:1 agree with an enqueue on its holder.
func wantHolderEverywhere(t *testing.T, q ExpiryEnv, want string) {
	t.Helper()
	for _, call := range []string{
		"pending_holder('send', 'user:1', $1::text)",
		"explain_key('send', 'user:1', namespace => $1::text) where held",
		"enqueue('send', active_key => 'user:1', namespace => $1::text)",
	} {
		if got := Value[string](t, q.Pool, "select coalesce(min(task_id::text), 'no task') from pgqueue."+call, q.NS); got != want {
			t.Errorf("%s returns %s, want %s", call, got, want)
		}
	}
}

func TestX3_TheKeyIsFreeAtTheExpiry(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ExpiryCases(t, map[string]func(*testing.T, ExpiryEnv){
		"without maintenance": func(t *testing.T, q ExpiryEnv) {
			for _, level := range Levels {
				conn := q.Session(t, level)
				old := WantCreated(t, Enqueue(t, conn, q.Code()))
				q.Clock.Forward(t, time.Minute-time.Microsecond)
				WantReused(t, Enqueue(t, conn, q.Code()), old, gen.DuplicateMatchActive)
				q.Clock.Forward(t, time.Microsecond)
				if Value[bool](t, q.Pool, `select held or exists (select from pgqueue.pending_holder('send', 'user:1', $1::text))
					from pgqueue.explain_key('send', 'user:1', namespace => $1::text)`, q.NS) {
					t.Error("the key is shown as held")
				}
			}
			fresh := q.Create(t, q.Code())
			q.CheckNamespace(t)
			q.Sweep(t)
			WantReused(t, q.Enqueue(t, q.Code()), fresh, gen.DuplicateMatchActive)
			q.WantDue(t, fresh)
		},
		"an expired follower returns the key": func(t *testing.T, q ExpiryEnv) {
			running := runWithFollower(t, q)
			q.Clock.Forward(t, time.Second)
			wantHolderEverywhere(t, q, running)
		},
		"a deleted follower returns the key": func(t *testing.T, q ExpiryEnv) {
			running := runWithFollower(t, q)
			Exec(t, q.Pool, "delete from pgqueue.task where namespace = $1::text and id <> $2::uuid", q.NS, running)
			wantHolderEverywhere(t, q, running)
		},
		"in a batch": func(t *testing.T, q ExpiryEnv) {
			old := q.Create(t, q.Code())
			q.Clock.Forward(t, time.Minute)
			ids := q.EnqueueItems(t, `[{"task_name": "send", "active_key": "user:1", "on_duplicate": "LATEST"}, {"task_name": "send", "active_key": "user:1"}]`)
			if ids[0] == old || ids[1] != ids[0] {
				t.Fatalf("the batch got %v, and the expired task is %s", ids, old)
			}
			q.WantDue(t, ids[0])
		},
		"a running holder is followed": func(t *testing.T, q ExpiryEnv) {
			old := q.WantDue(t, q.Create(t, q.Code()))[0]
			q.Clock.Forward(t, time.Minute)
			q.Create(t, q.Code())
			q.Clock.Forward(t, time.Minute) // The second task, which waits behind the running one, expires too.
			fresh := q.Create(t, q.Code())
			q.WantDue(t)
			q.Fail(t, q.Pool, old, gen.TaskStatusDiscarded)
			q.WantExpired(t, old.ID)
			q.WantDue(t, fresh)
		},
		"an uncommitted claim is followed": func(t *testing.T, q ExpiryEnv) {
			worker := q.Session(t, ReadCommitted)
			Exec(t, worker, "begin")
			old := q.Claim(t, worker, q.Worker, q.Create(t, q.Code()))
			q.Clock.Forward(t, time.Minute)
			fresh := q.Create(t, q.Code())
			Exec(t, worker, "commit")
			q.WantDue(t)
			q.Complete(t, q.Pool, old)
			q.WantDue(t, fresh)
		},
		"a claim that read the clock before": func(t *testing.T, q ExpiryEnv) {
			q.Create(t, q.Code())
			q.Clock.Forward(t, time.Minute)
			q.Create(t, q.Code())
			q.Clock.Stop(t, Noon.Add(time.Second))
			q.WantDue(t)
		},
		"an uncommitted takeover": func(t *testing.T, q ExpiryEnv) {
			q.Create(t, q.Code())
			q.Clock.Forward(t, time.Minute)
			producer := q.Session(t, ReadCommitted)
			Exec(t, producer, "begin")
			fresh := WantCreated(t, Enqueue(t, producer, q.Code()))
			q.Sweep(t) // Maintenance skips the expired task, because the producer has locked it.
			duplicate := q.StartBlockedEnqueue(t, q.Session(t, ReadCommitted), q.Code())
			Exec(t, producer, "commit")
			got := Wait(t, duplicate)
			NoError(t, got.Err)
			WantReused(t, got.Receipt, fresh, gen.DuplicateMatchActive)
			q.Sweep(t)
			if got := q.CountStatus(t, gen.TaskStatusDiscarded); got != 1 {
				t.Errorf("%d tasks are discarded", got)
			}
		},
		"a renewal that commits after the old expiry": func(t *testing.T, q ExpiryEnv) {
			r := q.Code()
			r.OnDuplicate, r.Payload = new("LATEST"), json.RawMessage("2")
			id := q.Create(t, q.Code())
			q.Clock.Forward(t, 59*time.Second)
			snapshot, producer := q.Session(t, RepeatableRead), q.Session(t, ReadCommitted)
			Exec(t, snapshot, "begin")
			Exec(t, snapshot, "select from pgqueue.task where namespace = $1::text", q.NS)
			Exec(t, producer, "begin")
			Enqueue(t, producer, r)
			q.Clock.Forward(t, time.Second)
			q.Sweep(t)
			duplicate := q.StartBlockedEnqueue(t, q.Session(t, ReadCommitted), q.Code())
			Exec(t, producer, "commit")
			got := Wait(t, duplicate)
			NoError(t, got.Err)
			WantReused(t, got.Receipt, id, gen.DuplicateMatchActive)
			WantRace(t, ErrorOf(gen.EnqueueUnique(t.Context(), snapshot, q.Code())), "holder_changed")
			Exec(t, snapshot, "rollback")
			q.WantDue(t, id)
		},
		"claims that have passed a task find its renewal": func(t *testing.T, q ExpiryEnv) {
			r := q.Code()
			r.OnDuplicate = new("LATEST")
			id := q.Create(t, r)
			q.Load(t, "-", 700, `"expires_after": "1 s"`)
			producer := q.Session(t, ReadCommitted)
			q.Clock.Stop(t, Noon.Add(time.Minute-time.Millisecond))
			Exec(t, producer, "begin")
			Enqueue(t, producer, r)
			q.Clock.Forward(t, time.Millisecond)
			q.WantDue(t) // This claim sees only expired tasks, and saves a scan position past them for later claims to start from.
			Exec(t, producer, "commit")
			q.WantDue(t, id)
		},
	})
}
