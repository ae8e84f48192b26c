package integration_test

import (
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const latestItem = `"task_name": "send", "active_key": "k", "on_duplicate": "LATEST"`

// F7: an enqueue with on_duplicate LATEST drops neither its own dependencies nor those of the task that holds the active key.
func TestF7_LatestWithDependencies(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	scenarios(t, map[string]func(*testing.T, *env){
		"a follower waits for its approval": func(t *testing.T, e *env) {
			running := e.wantDue(t, e.create(t, e.active("k")))[0]
			follower := e.openGroup(t, `{`+latestItem+`}`)
			e.complete(t, e.pool, running)
			e.wantDue(t)
			e.seal(t, follower, false)
			e.wantDue(t, follower)
		},
		"an approved follower waits for its predecessor": func(t *testing.T, e *env) {
			running := e.wantDue(t, e.create(t, e.active("k")))[0]
			follower := e.openGroup(t, `{`+latestItem+`}`)
			e.seal(t, follower, false)
			e.wantDue(t)
			e.complete(t, e.pool, running)
			e.wantDue(t, follower)
		},
		"a follower waits for after": func(t *testing.T, e *env) {
			running := e.wantDue(t, e.create(t, e.active("k")))[0]
			ids := e.enqueueItems(t, `[{"task_name": "extract"}, {`+latestItem+`, "after": [1]}]`)
			e.complete(t, e.pool, running)
			e.complete(t, e.pool, e.wantDue(t, ids[0])[0])
			e.wantDue(t, ids[1])
		},
		"a replaced task waits for old and new members": func(t *testing.T, e *env) {
			const items = `[{"task_name": "extract"}, {` + latestItem + `, "after": [1]}]`
			first, second := e.enqueueItems(t, items), e.enqueueItems(t, items)
			running := e.wantDue(t, first[0], second[0])
			e.complete(t, e.pool, running[0])
			e.wantDue(t)
			e.complete(t, e.pool, running[1])
			e.wantDue(t, first[1])
		},
		"a new payload needs a new approval": func(t *testing.T, e *env) {
			id := e.openGroup(t, `{`+latestItem+`}`)
			e.seal(t, id, false)
			exec(t, e.pool, `select pgqueue.open_group('{`+latestItem+`, "payload": 2}', $1)`, e.ns)
			e.wantDue(t)
			e.seal(t, id, false)
			e.wantDue(t, id)
		},
		"a locked approval is not bypassed": func(t *testing.T, e *env) {
			id := e.openGroup(t, `{`+latestItem+`}`)
			operator, producer := e.session(t, readCommitted), e.session(t, readCommitted)
			exec(t, operator, "begin")
			exec(t, operator, "select pgqueue.reschedule($1, priority => 1, namespace => $2)", id, e.ns)
			done := make(chan gen.Receipt, 1)
			go func() { done <- enqueue(t, producer, e.latest("k", "2")) }()
			pgtest.WaitBlocked(t, e.pool, producer.PgConn().PID())
			exec(t, operator, "commit")
			wantReplaced(t, wait(t, done), id)
			e.wantDue(t)
		},
	})
}

// F2, F3, G5: a LATEST enqueue creates a follower task if the key's holder is running. If the holder would later become READY again, it is
// instead discarded as superseded. The superseded task must not block other tasks, and the follower takes its place in any group of which
// it is a member.
func TestF2_Superseded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	scenarios(t, map[string]func(*testing.T, *env){
		"it leaves the queue of its resource key": func(t *testing.T, e *env) {
			r := e.latest("k", "1")
			r.ResourceKeys = []string{"tenant:1"}
			running := e.wantDue(t, e.create(t, r))[0]
			producer := e.session(t, readCommitted)
			exec(t, producer, "begin")
			follower := wantCreated(t, enqueue(t, producer, r))
			exec(t, e.pool, "select pgqueue.snooze($1, $2, '0', $3)", running.ID, running.LeaseNumber, e.ns)
			exec(t, e.pool, "select pgqueue.reschedule($1, priority => 1, namespace => $2)", running.ID, e.ns)
			urgent := e.wantDue(t, e.add(t, gen.EnqueueParams{ResourceKeys: r.ResourceKeys, Priority: ptr(2)}))[0]
			exec(t, producer, "commit")
			e.wake(t)
			e.complete(t, e.pool, urgent)
			e.wantDue(t, follower)
		},
		"its group waits for the follower": func(t *testing.T, e *env) {
			ids := e.enqueueItems(t, `[{`+latestItem+`}, {"task_name": "report", "after": [1]}]`)
			running := e.wantDue(t, ids[0])[0]
			follower := e.create(t, e.latest("k", "2"))
			e.fail(t, e.pool, running, gen.TaskStatusDiscarded)
			if by := value[uuid.UUID](t, e.pool, "select superseded_by from pgqueue.explain_task($1, $2)", ids[0], e.ns); by != follower {
				t.Errorf("superseded by %s, want %s", by, follower)
			}
			e.endBackoff(t, follower)
			e.completeWith(t, e.pool, e.wantDue(t, follower)[0], "2")
			e.wantDue(t, ids[1])
			e.wantOutcomes(t, ids[1], "SUCCESSFUL:2")
		},
		"a retried follower does not supersede the holder": func(t *testing.T, e *env) {
			running := e.wantDue(t, e.create(t, e.active("k")))[0]
			follower := e.create(t, e.latest("k", "2"))
			e.discard(t, e.pool, follower)
			e.retry(t, e.pool, follower)
			e.fail(t, e.pool, running, gen.TaskStatusReady)
			wantReplaced(t, e.enqueue(t, e.latest("k", "3")), running.ID)
			e.wake(t)
			e.wantDue(t)
		},
		"a replacement takes queue and priority": func(t *testing.T, e *env) {
			e.create(t, e.active("k"))
			r := e.latest("k", "2")
			r.Queue, r.Priority = ptr("urgent"), ptr(7)
			e.enqueue(t, r)
			if got := e.enqueue(t, e.latest("k", "3")); *got.Queue != "urgent" || *got.Priority != 7 {
				t.Errorf("got %s", show(got))
			}
		},
	})
}
