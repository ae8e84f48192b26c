package operate_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func (q repairEnv) declareSend(t *testing.T, arguments string) {
	t.Helper()
	q.run(t, q.Pool, "select pgqueue.declare_task('send', max_attempts => 1, namespace => $1::text, "+arguments+")")
}

// failedWith enqueues a task and fails its only attempt.
func (q repairEnv) failedWith(t *testing.T, members string) pgqueue.TaskID {
	t.Helper()
	id := q.One(t, members)
	q.Fail(t, q.Pool, q.WantDue(t, id)[0], gen.TaskStatusFailed)
	return id
}

func (q repairEnv) wantCopy(t *testing.T, id pgqueue.TaskID, want pgqueue.Disposition) pgqueue.TaskID {
	t.Helper()
	got, err := q.c.CopyTask(t.Context(), id, pgqueue.CopyOptions{MergePatch: []byte(`{"fixed": true}`)})
	if err != nil || got.Disposition != want {
		t.Fatalf("the copy is %s, %v; want %s", Show(got), err, want)
	}
	return got.TaskID
}

func TestQ14_RepairIsNoNewRequest(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const latest = "active_key_template => 'doc:{$.doc}', on_duplicate => 'LATEST'"
	version := func(n int) string { return fmt.Sprintf(`"payload": {"doc": 1, "version": %d}`, n) }
	replacing := pgqueue.CopyOptions{MergePatch: []byte(`{"fixed": true}`), DiscardOriginal: true}
	window := func(declaration string) func(*testing.T, repairEnv) {
		return func(t *testing.T, q repairEnv) {
			const request = `"payload": {"id": 1}, "window_key": "1"`
			q.declareSend(t, declaration+", window_length => '40 days'")
			id := q.failedWith(t, request)
			applyAsPreviewed(t, q.Env, bulk.Copy(replacing), 1, id)
			if q.CountStatus(t, gen.TaskStatusReady) != 1 || q.One(t, request) != id {
				t.Error("there is no copy, or the window no longer answers the producer")
			}
		}
	}
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"a required window key": window("window_key_required => true"),
		"a window selector":     window("window_key_selector => '$.id'"),
		"a window template":     window("window_key_template => '{$.id}'"),
		"keys that were required later": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"payload": {}`)
			q.declareSend(t, "active_key_required => true, window_key_required => true, window_length => '40 days'")
			q.wantCopy(t, id, pgqueue.Created)
			if imported := q.importInto(t, q.Env, id); imported == id || q.importInto(t, q.Env, id) != imported {
				t.Error("two imports have not created one task")
			}
		},
		"a template takes its key from the new payload": func(t *testing.T, q repairEnv) {
			q.declareSend(t, latest)
			id := q.One(t, version(1))
			_, err := q.c.EditTask(t.Context(), id, pgqueue.PayloadEdit{MergePatch: []byte(`{"doc": 2}`)})
			WantInOutput(t, fmt.Sprint(err), "would change its active key")
			q.wantCopy(t, id, pgqueue.Replaced)
			q.wantFound(t, pgqueue.TaskFilter{ActiveKey: "doc:2"}, q.replace(t, id, `{"doc": 2}`))
		},
		"a newer payload stays, waiting or running": func(t *testing.T, q repairEnv) {
			q.declareSend(t, latest)
			old, newer := q.failedWith(t, version(1)), q.One(t, version(2))
			q.wantCopy(t, old, pgqueue.Reused)
			WantInOutput(t, Show(q.WantDue(t, newer)[0].Payload), `"version":2`)
			q.wantCopy(t, old, pgqueue.Reused)
			applyAsPreviewed(t, q.Env, bulk.Copy(replacing), 0, old)
		},
		"among copies the newest payload wins, until a producer sends one": func(t *testing.T, q repairEnv) {
			q.declareSend(t, latest)
			var ids []pgqueue.TaskID
			for n := range 5 {
				ids = append(ids, q.failedWith(t, version(n)))
				q.Clock.Forward(t, time.Second)
			}
			holder := q.wantCopy(t, ids[0], pgqueue.Created)
			q.wantCopy(t, ids[2], pgqueue.Replaced)
			q.wantCopy(t, ids[1], pgqueue.Reused)
			q.wantCopy(t, ids[3], pgqueue.Replaced)
			producer := q.open(t)
			q.run(t, producer, `select pgqueue.enqueue('send', '{"doc": 1, "version": 9}', namespace => $1::text)`)
			_, err := gen.CopyTask(t.Context(), q.Pool, gen.CopyTaskParams{TaskID: ids[4], Namespace: &q.NS})
			WantInOutput(t, fmt.Sprint(err), "40001")
			Exec(t, producer, "commit")
			q.wantCopy(t, ids[4], pgqueue.Reused)
			WantInOutput(t, Show(q.Task(t, holder).Payload), `"version":9`)
		},
		"a search by key covers the names that share it": func(t *testing.T, q repairEnv) {
			archived := q.failedWith(t, `"active_key": "k", "max_attempts": 1`)
			q.ArchiveAll(t)
			holder := q.One(t, `"active_key": "k"`)
			q.EnqueueItems(t, `[{"task_name": "unrelated", "active_key": "k"}]`)
			q.run(t, q.Pool, "select pgqueue.share_keys('mail', 'send', $1::text)")
			q.wantFound(t, pgqueue.TaskFilter{TaskName: "mail", ActiveKey: "k"}, archived, holder)
			q.wantFound(t, pgqueue.TaskFilter{TaskName: "mail"})
		},
	})
}
