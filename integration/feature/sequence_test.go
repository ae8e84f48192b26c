package integration_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// inSequence returns a request for a task with the given sequence key and an attempt limit of 1. Its payload is random, so it never
// duplicates another request.
func (e *env) inSequence(key string) request {
	return request{TaskName: "send", Payload: json.RawMessage(show(uuid.New())), SequenceKey: &key, MaxAttempts: ptr(1), Namespace: &e.ns}
}

// sequence enqueues n tasks with the sequence key "s".
func (e *env) sequence(t testing.TB, n int) []uuid.UUID {
	t.Helper()
	return e.enqueueItems(t, "["+strings.Repeat(`,{"task_name": "send", "sequence_key": "s", "max_attempts": 1}`, n)[1:]+"]")
}

// runInOrder expects exactly these tasks to start, each after the previous one has completed.
func (e *env) runInOrder(t testing.TB, ids ...uuid.UUID) {
	t.Helper()
	for _, id := range ids {
		e.complete(t, e.pool, e.wantDue(t, id)[0])
	}
	e.wantDue(t)
}

func (e *env) wantHalted(t testing.TB, want ...uuid.UUID) {
	t.Helper()
	got := value[[]uuid.UUID](t, e.pool, "select array_agg(task_id) from pgqueue.list_halted_sequences(namespace => $1)", e.ns)
	if show(got) != show(want) {
		t.Fatalf("sequences are halted by %v, want %v", got, want)
	}
}

func (e *env) discardByHandler(t testing.TB, task gen.ClaimedTask) {
	t.Helper()
	exec(t, e.pool, "select pgqueue.fail($1, $2, 'bad event', discard => true, namespace => $3)", task.ID, task.LeaseNumber, e.ns)
}

func TestZ1_Order(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	scenarios(t, map[string]func(*testing.T, *env){
		"across types, queues and priorities": func(t *testing.T, e *env) {
			ids := e.enqueueItems(t, `[{"task_name": "a", "sequence_key": "s", "queue": "slow", "priority": -5},
				{"task_name": "b", "sequence_key": "s", "priority": 9}, {"task_name": "b", "sequence_key": "other"}]`)
			e.runInOrder(t, ids[2])
			e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), ids[0], "slow"))
			e.runInOrder(t, ids[1])
		},
		"across a retry, a snooze and a crash": func(t *testing.T, e *env) {
			first := e.add(t, gen.EnqueueParams{SequenceKey: ptr("s")})
			second := e.sequence(t, 1)[0]
			for _, stop := range []string{"fail($1, $2, 'boom', retry_after => '0', namespace => $3)", "snooze($1, $2, '0', $3)"} {
				exec(t, e.pool, "select pgqueue."+stop, first, e.wantDue(t, first)[0].LeaseNumber, e.ns)
			}
			e.wantDue(t, first)
			e.expireLeases(t)
			e.reap(t, e.pool)
			e.runInOrder(t, first, second)
		},
		"an empty sequence starts again without maintenance": func(t *testing.T, e *env) {
			e.runInOrder(t, e.sequence(t, 1)...)
			e.runInOrder(t, e.sequence(t, 2)...)
		},
		"with a retention of 0": func(t *testing.T, e *env) {
			exec(t, e.pool, "select pgqueue.set_retention('0', namespace => $1)", e.ns)
			e.runInOrder(t, e.sequence(t, 2)...)
		},
		"from a type's template, also in a schedule": func(t *testing.T, e *env) {
			exec(t, e.pool, "select pgqueue.declare_task('event', sequence_key => 'c:{$.c}', namespace => $1)", e.ns)
			exec(t, e.pool, "select pgqueue.declare_task('event', keep_limits => true, namespace => $1)", e.ns)
			exec(t, e.pool, `select pgqueue.declare_schedule('n', '{"task_name": "event", "payload": {"c": 1}}', '@daily', namespace => $1)`, e.ns)
			first := e.create(t, e.inSequence("c:1"))
			e.runInOrder(t, first, value[uuid.UUID](t, e.pool, "select task_id from pgqueue.run_schedule_now('n', $1)", e.ns))
			wantRejection(t, tryEnqueue(t, e.pool, request{TaskName: "event", Namespace: &e.ns}), "PQ005")
		},
		"bad input writes nothing": func(t *testing.T, e *env) {
			for call, code := range map[string]string{
				"enqueue('t', sequence_key => '',":                                          "PQ006",
				"enqueue('t', sequence_key => repeat('x', 513),":                            "PQ006",
				"enqueue('t', continue_sequence => true,":                                   "22023",
				"enqueue_arrays('{t,t}', sequence_keys => '{s}',":                           "22023",
				"declare_task('t', sequence_key => '$.customer',":                           "22023",
				`declare_schedule('n', '{"task_name": "t", "sequence_key": ""}', '@daily',`: "22023",
			} {
				_, err := e.pool.Exec(t.Context(), "select pgqueue."+call+" namespace => $1)", e.ns)
				wantError(t, err, code)
			}
			if n := e.rows(t); n != 0 {
				t.Errorf("%d rows were written", n)
			}
		},
	})
}

// Z2, Z3, Z4: an unsuccessful task halts its sequence.
func TestZ2_Halting(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cases := map[string]func(*testing.T, *env){
		"a late success continues it": func(t *testing.T, e *env) {
			ids := e.sequence(t, 2)
			running := e.wantDue(t, ids[0])[0]
			e.expireLeases(t)
			e.reap(t, e.pool)
			e.prune(t, e.pool)
			e.wantHalted(t, ids[0])
			e.complete(t, e.pool, running)
			e.runInOrder(t, ids[1])
		},
		"with continue_sequence it goes on, and a retry goes to the end": func(t *testing.T, e *env) {
			r := e.inSequence("s")
			r.ContinueSequence = ptr(true)
			first, rest := e.create(t, r), e.sequence(t, 2)
			e.fail(t, e.pool, e.wantDue(t, first)[0], gen.TaskStatusFailed)
			e.prune(t, e.pool)
			e.wantHalted(t)
			e.discard(t, e.pool, rest[0])
			e.retry(t, e.pool, rest[0])
			e.runInOrder(t, rest[1], rest[0])
		},
		"a task whose member failed keeps its place": func(t *testing.T, e *env) {
			first := e.sequence(t, 1)[0]
			ids := e.enqueueItems(t, `[{"task_name": "member", "max_attempts": 1}, {"task_name": "send", "sequence_key": "s", "after": [1]}]`)
			last := e.sequence(t, 1)[0]
			running := e.wantDue(t, first, ids[0])
			e.fail(t, e.pool, running[1], gen.TaskStatusFailed)
			e.wantHalted(t)
			e.complete(t, e.pool, running[0])
			e.wantHalted(t, ids[1])
			e.retry(t, e.pool, ids[0])
			e.runInOrder(t, ids[0], ids[1], last)
		},
	}
	for name, end := range map[string]func(*testing.T, *env, gen.ClaimedTask){
		"FAILED":    func(t *testing.T, e *env, task gen.ClaimedTask) { e.fail(t, e.pool, task, gen.TaskStatusFailed) },
		"DISCARDED": func(t *testing.T, e *env, task gen.ClaimedTask) { e.discardByHandler(t, task) },
	} {
		cases[name+" outlives its retention until it is retried or discarded"] = func(t *testing.T, e *env) {
			ids := e.sequence(t, 3)
			end(t, e, e.wantDue(t, ids[0])[0])
			for range 2 {
				e.prune(t, e.pool)
			}
			if n := value[int](t, e.pool, "select count(*) from pgqueue.preview_prune('0', '0', namespace => $1)", e.ns); n != 0 {
				t.Errorf("preview_prune lists the halting task")
			}
			e.wake(t)
			e.wantHalted(t, ids[0])
			e.wantDue(t)
			e.retry(t, e.pool, ids[0])
			e.complete(t, e.pool, e.wantDue(t, ids[0])[0])
			end(t, e, e.wantDue(t, ids[1])[0])
			e.prune(t, e.pool)
			e.discard(t, e.pool, ids[1])
			e.runInOrder(t, ids[2])
			wantError(t, gen.Discard(t.Context(), e.pool, gen.DiscardParams{TaskID: ids[1], Namespace: &e.ns}), "PQ009")
			if e.prune(t, e.pool); e.tasks(t) != 0 {
				t.Errorf("%d tasks are kept after the sequence has continued", e.tasks(t))
			}
		}
	}
	scenarios(t, cases)
}

// Z5, Z8: an enqueue adds a position to a sequence only if it creates a task. When a task leaves the sequence, the others keep their order.
func TestZ5_Positions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const latest = `{"task_name": "send", "sequence_key": "s", "active_key": "k", "on_duplicate": "LATEST"}`
	const plain = `{"task_name": "send", "sequence_key": "s"}`
	scenarios(t, map[string]func(*testing.T, *env){
		"a duplicate takes none, and a replacement keeps its own": func(t *testing.T, e *env) {
			ids := e.enqueueItems(t, "["+plain+","+latest+","+plain+"]")
			e.enqueueItems(t, `[`+latest+`, {"task_name": "send", "sequence_key": "s", "active_key": "k"}]`)
			e.runInOrder(t, ids...)
		},
		"a follower in a batch stays ahead of later items": func(t *testing.T, e *env) {
			running := e.wantDue(t, e.enqueueItems(t, "["+latest+"]")...)[0]
			ids := e.enqueueItems(t, "["+plain+","+latest+","+plain+"]")
			e.complete(t, e.pool, running)
			e.runInOrder(t, ids...)
		},
		"cancelling in the middle or at the end lets nothing overtake": func(t *testing.T, e *env) {
			ids := e.sequence(t, 4)
			running := e.wantDue(t, ids[0])[0]
			exec(t, e.pool, "select pgqueue.cancel($1, $3), pgqueue.cancel($2, $3)", ids[1], ids[3], e.ns)
			last := e.sequence(t, 1)[0]
			e.wake(t)
			e.wantDue(t)
			e.complete(t, e.pool, running)
			e.runInOrder(t, ids[2], last)
		},
		"maintenance skips a long run of cancelled tasks, and those deleted by hand": func(t *testing.T, e *env) {
			ids := e.sequence(t, 106)
			exec(t, e.pool, "select pgqueue.discard(i, $2) from unnest($1::text[]::uuid[]) i", uuid.UUIDs(ids[1:103]).Strings(), e.ns)
			e.runInOrder(t, ids[0])
			e.wake(t)
			exec(t, e.pool, "delete from pgqueue.task where namespace = $2::text and id = any ($1::text[]::uuid[])",
				uuid.UUIDs(ids[103:105]).Strings(), e.ns)
			e.wake(t)
			e.runInOrder(t, ids[105])
		},
		"a member cannot join from behind its group's task": func(t *testing.T, e *env) {
			earlier := e.inSequence("s")
			first, group, later := e.create(t, earlier), e.openGroup(t, plain), e.inSequence("s")
			earlier.GroupID, later.GroupID = &group, &group
			wantRejection(t, tryEnqueue(t, e.pool, later), "22023")
			_, err := e.pool.Exec(t.Context(), "select pgqueue.enqueue_many('["+plain+"]', group_id => $1, namespace => $2)", group, e.ns)
			wantError(t, err, "22023")
			wantReused(t, e.enqueue(t, earlier), first, gen.DuplicateMatchActive)
			e.seal(t, group, true)
			e.wake(t)
			e.runInOrder(t, first, group)
		},
		"a child cannot follow its parent": func(t *testing.T, e *env) {
			parent := e.wantDue(t, e.sequence(t, 1)...)[0]
			_, err := e.pool.Exec(t.Context(), "select pgqueue.spawn_children($1, 1, 'c', '["+plain+"]', namespace => $2)", parent.ID, e.ns)
			wantError(t, err, "22023")
		},
		"diagnose reports a longer cycle": func(t *testing.T, e *env) {
			group := e.openGroup(t, plain)
			ids := value[[]uuid.UUID](t, e.pool, `select array_agg(task_id) from pgqueue.open_group('{"task_name": "t"}', $1, $2)`, e.ns, group)
			member := e.inSequence("s")
			member.GroupID = &ids[0]
			id := e.create(t, member)
			wantInOutput(t, e.stuckFindings(t), "cycle of 3 tasks", id.String())
			e.discard(t, e.pool, id)
		},
	})
}

// Z7, M7: the cost of enqueueing, claiming and completing a task depends neither on the length of its sequence nor on the dead rows that an
// old snapshot retains.
func TestZ7_CostPerTask(t *testing.T) {
	notOnCitus(t, "the statistics of the rows are on the other nodes")
	slow.Test(t)
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	conn, lease := e.session(t, readCommitted), e.lease(t, time.Hour)
	const add = "perform pgqueue.enqueue('send', sequence_key => 's', namespace => ns)"
	wantBounded := func(state string) {
		t.Helper()
		exec(t, conn, "analyze pgqueue.sequence_lock, pgqueue.sequence_entry")
		read := entriesRead(t, conn, "sequence_lock_pkey sequence_entry_pkey sequence_entry_task_idx sequence_entry_check_idx task_wait_idx", func() {
			enqueue(t, conn, e.inSequence("s"))
			e.complete(t, conn, e.claimMany(t, conn, lease, 1)[0])
		})
		if read > 15 {
			t.Errorf("a task of %s sequence read %d index entries, want at most 15", state, read)
		}
	}
	e.holdSnapshot(t)
	e.repeatCommitted(t, conn, lease, 100, add+"; "+runOneTask)
	wantBounded("a short")
	e.sequence(t, 1000)
	e.repeatCommitted(t, conn, lease, 100, add+"; "+runOneTask)
	wantBounded("a long")
}

// Maintenance deletes the rows of a sequence that has been empty for an hour. The sequence key can then be used again.
func TestZ7_IdleSequencesAreDeleted(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	for range 2 {
		e.runInOrder(t, e.sequence(t, 2)...)
		for _, want := range []string{"1 1", "0 0"} {
			exec(t, e.pool, "select pgqueue.maintain(namespace => $1)", e.ns)
			count := func(table string) int {
				return value[int](t, e.pool, "select count(*) from pgqueue."+table+" where namespace = $1::text", e.ns)
			}
			if got := fmt.Sprint(count("sequence_lock"), count("sequence_entry")); got != want {
				t.Fatalf("locks and entries: %s, want %s", got, want)
			}
			clock.forward(t, time.Hour)
		}
	}
}
