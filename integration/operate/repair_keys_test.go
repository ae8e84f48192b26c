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
			old := q.failedWith(t, version(1))
			q.Clock.Forward(t, time.Microsecond)
			newer := q.One(t, version(2))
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

func (q repairEnv) replaceAsIs(t *testing.T, id pgqueue.TaskID) pgqueue.TaskID {
	t.Helper()
	receipt, err := q.c.CopyTask(t.Context(), id, pgqueue.CopyOptions{DiscardOriginal: true})
	NoError(t, err)
	return receipt.TaskID
}

func TestQ52_ReplacingCopiesShareOneTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const latest = `"active_key": "k", "on_duplicate": "LATEST", "max_attempts": 1`
	replacing := pgqueue.CopyOptions{DiscardOriginal: true}
	versions := func(t *testing.T, q repairEnv, members ...string) (ids []pgqueue.TaskID) {
		t.Helper()
		for i, m := range members {
			ids = append(ids, q.failedWith(t, fmt.Sprintf(`"payload": %d, %s`, i+1, m)))
			q.Clock.Forward(t, time.Second)
		}
		return ids
	}
	// wantOnly runs the only task that is due.
	wantOnly := func(t *testing.T, q repairEnv, payload string) {
		t.Helper()
		due := q.ClaimAllDue(t)
		for _, task := range due {
			if len(due) == 1 && Show(task.Payload) == payload {
				q.Complete(t, q.Pool, task)
				return
			}
		}
		t.Fatalf("%s is due, want the payload %s", Show(due), payload)
	}
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"in a sequence": func(t *testing.T, q repairEnv) {
			const members = latest + `, "sequence_key": "s", "continue_sequence": true`
			applyAsPreviewed(t, q.Env, bulk.Copy(replacing), 3, versions(t, q, members, members, members)...)
			wantOnly(t, q, "3")
		},
		"a plain request is a duplicate": func(t *testing.T, q repairEnv) {
			applyAsPreviewed(t, q.Env, bulk.Copy(replacing), 2, versions(t, q, latest, latest, `"active_key": "k", "max_attempts": 1`)...)
			wantOnly(t, q, "2")
		},
		"behind an older one that runs": func(t *testing.T, q repairEnv) {
			ids := versions(t, q, latest, latest, latest)
			running := q.WantDue(t, q.replaceAsIs(t, ids[0]))[0]
			applyAsPreviewed(t, q.Env, bulk.Copy(replacing), 2, ids[1:]...)
			q.WantDue(t)
			q.Complete(t, q.Pool, running)
			wantOnly(t, q, "3")
		},
		"not over a newer one": func(t *testing.T, q repairEnv) {
			ids := versions(t, q, latest, latest, latest)
			applyAsPreviewed(t, q.Env, bulk.Copy(replacing), 1, ids[1])
			applyAsPreviewed(t, q.Env, bulk.Copy(replacing), 1, ids[0], ids[2])
			wantOnly(t, q, "3")
		},
		"with their dependent tasks": func(t *testing.T, q repairEnv) {
			var ids []pgqueue.TaskID
			for n := range 2 {
				id := q.EnqueueItems(t, fmt.Sprintf(`[{"task_name": "send", "payload": %d, %s}, {"task_name": "next", "after": [1]}]`, n+1, latest))[0]
				q.Fail(t, q.Pool, q.WantDue(t, id)[0], gen.TaskStatusFailed)
				q.Clock.Forward(t, time.Second)
				ids = append(ids, id)
			}
			applyAsPreviewed(t, q.Env, bulk.Copy(replacing), 2, ids...)
			wantOnly(t, q, "2")
			if released := len(q.ClaimAllDue(t)); released != 2 {
				t.Errorf("%d dependent tasks have started, want 2", released)
			}
		},
		"after all their failure tasks": func(t *testing.T, q repairEnv) {
			q.run(t, q.Pool, "select pgqueue.declare_task('undo', namespace => $1::text)")
			q.declareSend(t, "on_failure => 'undo'")
			var ids []pgqueue.TaskID
			var undoing []gen.ClaimedTask
			for n := range 2 {
				id := q.failedWith(t, fmt.Sprintf(`"payload": %d, %s`, n+1, latest))
				ids, undoing = append(ids, id), append(undoing, q.WantDue(t, q.FailureTask(t, id))...)
				q.Clock.Forward(t, time.Second)
			}
			applyAsPreviewed(t, q.Env, bulk.Copy(replacing), 2, ids...)
			for _, task := range undoing {
				q.WantDue(t)
				q.Complete(t, q.Pool, task)
				q.Wake(t) // maintenance follows a member that was running when it joined
			}
			wantOnly(t, q, "2")
		},
		"a locked holder is a race": func(t *testing.T, q repairEnv) {
			ids := versions(t, q, latest, latest)
			holder, locker := q.replaceAsIs(t, ids[0]), q.open(t)
			q.run(t, locker, "select from pgqueue.task_live where namespace = $1::text and id = $2::uuid for update", holder)
			_, err := gen.CopyTask(t.Context(), q.Pool, gen.CopyTaskParams{TaskID: ids[1], DiscardOriginal: new(true), Namespace: &q.NS})
			WantInOutput(t, fmt.Sprint(err), "40001")
			Exec(t, locker, "commit")
			q.WantStatus(t, ids[1], gen.TaskStatusFailed)
		},
	})
}
