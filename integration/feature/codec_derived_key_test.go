package feature_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// task_view and get_task show the key that the enqueue derived, or null once the task has left its queue.
func TestViewAndGetTaskShowTheDerivedKey(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	plain, ctx := NewClientEnv(t), t.Context()
	keyed := withCodecKeys(t, plain, 1)
	want := map[pgqueue.TaskID]string{}
	enqueue := func(name, queue string) (ids []pgqueue.TaskID) {
		for _, c := range []*ClientEnv{plain, keyed} {
			for _, payload := range []string{`{"n": 1}`, `null`, `"$pgqueue"`, `{"$pgqueue": "v1:0", "key": "k", "digest": "00"}`} {
				receipt, err := c.Enqueue(ctx, pgqueue.Request{TaskName: name, Queue: queue, Payload: []byte(payload), Unique: true})
				NoError(t, err)
				ids = append(ids, receipt.TaskID)
				want[receipt.TaskID] = Value[string](t, plain.Admin,
					"select pgqueue.unique_key(name, payload, queue) from pgqueue.get_task($1)", receipt.TaskID)
			}
		}
		return ids
	}
	check := func() {
		t.Helper()
		for id, key := range want {
			for _, source := range []string{"pgqueue.task_view where id = $1", "pgqueue.get_task($1)"} {
				if got := Value[string](t, plain.Admin, "select coalesce(active_key, '') from "+source, id); got != key {
					t.Errorf("%s has the key %q, want %q, for %s", source, got, key,
						Value[string](t, plain.Admin, "select (name, queue, payload)::text from pgqueue.get_task($1)", id))
				}
			}
		}
	}
	discardAll := func() {
		for id := range want {
			Exec(t, plain.Admin, "select pgqueue.cancel(id) from pgqueue.get_task($1) where status = 'READY'", id)
		}
	}
	enqueue("renamed", "before")
	discardAll()
	NoError(t, plain.ShareKeys(ctx, "renamed", "former"))
	for _, name := range []string{"ordinary", "renamed"} {
		enqueue(name, "default")
		moved := enqueue(name, "old")
		NoError(t, ErrorOf(plain.ChangeTasks(ctx, moved, pgqueue.TaskChange{Queue: "new"})))
		for _, id := range moved {
			want[id] = ""
		}
	}
	check()
	discardAll()
	Exec(t, plain.Admin, "select pgqueue.archive_step()")
	check()
}
