package integration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// expiryEnv is a namespace whose clock starts at noon.
type expiryEnv struct{ fairnessEnv }

// expiryCases runs each case in its own namespace of one database, one after another, because they share its clock.
func expiryCases(t *testing.T, cases map[string]func(*testing.T, expiryEnv)) {
	t.Helper()
	base := newQuietFairnessEnv(t)
	for name, run := range cases {
		t.Run(name, func(t *testing.T) {
			base.clock.stop(t, noon)
			q := expiryEnv{base.inNewNamespace(t)}
			run(t, q)
			q.checkNamespace(t)
		})
	}
}

// code returns a request that models sending a login code: it has an active key, and its task expires after a minute.
func (q expiryEnv) code() request {
	r := q.active("user:1")
	r.ExpiresAfter = new(time.Minute)
	return r
}

// one enqueues one task of type "send" and returns its ID. The members argument holds extra JSON members for the enqueue_many item, such as
// `"max_attempts": 1`.
func (q expiryEnv) one(t *testing.T, members string) uuid.UUID {
	t.Helper()
	return q.enqueueItems(t, `[{"task_name": "send", `+members+`}]`)[0]
}

func (q expiryEnv) expiry(t *testing.T, id uuid.UUID) gen.TaskExpiry {
	t.Helper()
	found, err := gen.GetExpiry(t.Context(), q.pool, gen.GetExpiryParams{TaskID: id, Namespace: &q.ns})
	if err != nil || len(found) != 1 {
		t.Fatalf("get_expiry: %s, %v", show(found), err)
	}
	return found[0]
}

// wantExpiry checks how long after noon a task expires.
func (q expiryEnv) wantExpiry(t *testing.T, id uuid.UUID, want time.Duration) {
	t.Helper()
	if got := q.expiry(t, id).ExpiresAt; got == nil || got.Sub(noon) != want {
		t.Errorf("the task expires at %v, want %s after noon", got, want)
	}
}

func (q expiryEnv) wantExpired(t *testing.T, ids ...uuid.UUID) {
	t.Helper()
	for _, id := range ids {
		got := value[string](t, q.pool, "select format('%s: %s', status, error) from pgqueue.list_settled(array[$1::uuid], $2::text) union all select 'pending' limit 1",
			id, q.ns)
		if got != "DISCARDED: expired" || !q.expiry(t, id).Expired {
			t.Errorf("task %s is %s, want it expired", id, got)
		}
	}
}

// call calls the named SQL function in the schema pgqueue. It passes the task's ID and lease number, then the SQL expressions in arguments,
// and then the namespace.
func (q expiryEnv) call(t *testing.T, function string, task gen.ClaimedTask, arguments string) {
	t.Helper()
	exec(t, q.pool, fmt.Sprintf("select pgqueue.%s($1::uuid, $2::integer, %s, namespace => $3::text)", function, arguments),
		task.ID, task.LeaseNumber, q.ns)
}
