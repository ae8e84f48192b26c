package operate_test

import (
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const (
	taskIndexes = "task_pkey task_claim_idx task_history_pkey task_history_kept_idx task_history_failed_idx"
	causeCounts = "select format('%s retrying, %s failed, truncated: %s', retrying, failed, truncated) from pgqueue.list_causes(namespace => $1)"
)

// The lists of errors read neither the tasks that have never run nor the successful ones that are kept past their retention.
func TestCauses_SkipOtherTasks(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "the counters are those of one node")
	e := NewEnv(t, pgtest.Alone())
	failWith(t, e, 1, "down")
	e.AddFinishedTasks(t, 1000, gen.TaskStatusSuccessful, time.Hour)
	e.ArchiveAll(t)
	Exec(t, e.Pool, "update pgqueue.task_history set kept_for = id where namespace = $1", e.NS)
	failWith(t, e, 1, "down")
	failWith(t, e, 2, "down")
	Exec(t, e.Pool, "select count(*) from pgqueue.enqueue_arrays(array_fill('t'::text, '{1000}'), namespace => $1)", e.NS)
	conn := e.Session(t, ReadCommitted)
	for query, want := range map[string]string{
		causeCounts: "1 retrying, 2 failed, truncated: f",
		"select tasks::text from pgqueue.list_errors(namespace => $1)": "2",
	} {
		if reads := EntriesRead(t, conn, taskIndexes, func() {
			if got := Value[string](t, conn, query, e.NS); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}); reads > 600 {
			t.Errorf("%s: read %d entries", query, reads)
		}
	}
}

// If pending tasks that never failed alternate with archived ones that did, the search for retrying tasks stops early and says so. It
// still finds an older task that was requeued recently.
func TestCauses_SearchIsLimited(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	e.Items(t, []map[string]any{{"task_name": "call", "queue": "calls", "payload": "down"}})
	Exec(t, e.Pool, "select count(*) from pgqueue.enqueue_arrays(array_fill('t'::text, '{21000}'), namespace => $1)", e.NS)
	failCalls(t, e) // after the batch, whose tasks also count as requeued if it is slow
	if got, want := Value[string](t, e.Pool, causeCounts, e.NS), "1 retrying, 0 failed, truncated: f"; got != want {
		t.Errorf("beside pending tasks: got %s, want %s", got, want)
	}
	// To the search, an attempt with the ID of a task that never ran is the same as that of an archived task next to it.
	Exec(t, e.Pool, `insert into pgqueue.attempt (namespace, task_id, lease_number, attempt, outcome, finished_at)
		select namespace, id, 1, 1, 'FAILED', created_at
		from pgqueue.task_live where namespace = $1 and attempt = 0`, e.NS)
	if got, want := Value[string](t, e.Pool, causeCounts, e.NS), "1 retrying, 0 failed, truncated: t"; got != want {
		t.Errorf("beside both kinds: got %s, want %s", got, want)
	}
}
