package feature_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// These tests cover wait lists whose tasks different workers take.

// workerFor opens a lease for the task types, given as an array literal.
func (q limitEnv) workerFor(types string) uuid.UUID {
	q.t.Helper()
	return Value[uuid.UUID](q.t, q.Pool, "select pgqueue.open_lease('w', '1 day', '{default}', $2::text::text[], namespace => $1::text)", q.NS, types)
}

// pollFor polls as a worker that listens and has that many free slots, and returns the IDs of the tasks that it gets.
func (q limitEnv) pollFor(lease uuid.UUID, slots int) (ids []uuid.UUID) {
	q.t.Helper()
	rows, err := gen.Poll(q.t.Context(), q.Pool, gen.PollParams{LeaseID: lease, MaxTasks: &slots, WaitFor: new(time.Minute), Namespace: &q.NS})
	NoError(q.t, err)
	for _, row := range rows[:len(rows)-1] {
		ids = append(ids, *row.ID)
	}
	return ids
}

func (q limitEnv) finish(ids []uuid.UUID) {
	q.t.Helper()
	for _, id := range ids {
		Exec(q.t, q.Pool, "select pgqueue.complete(id, lease_number, namespace => namespace) from pgqueue.get_task($2::uuid, $1::text)", q.NS, id.String())
	}
}

// S25, S22: a worker gets its tasks from behind a backlog of another type, whose worker is busy. Only those tasks are written.
func TestS25_TaskBehindAnotherType(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	base := newCountingEnv(t)
	for name, c := range map[string]struct {
		fields    string
		mailSlots int
	}{
		"idle worker":  {onKey, 1},
		"busy worker":  {onKey, 0},
		"several keys": {"'resource_keys', array['k', 'own' || i]", 1},
		"priorities":   {onKey + ", 'priority', i % 2", 1},
	} {
		t.Run(name, func(t *testing.T) {
			q := limitEnv{Env: base.NewNamespace(), t: t, clock: base.clock}
			q.load(1200, c.fields+", 'task_name', 'export'")
			mail := q.load(1, c.fields+", 'task_name', 'mail'")
			q.blockAll()
			exporter, mailer := q.workerFor("{export}"), q.workerFor("{mail}")
			q.pollFor(exporter, 0)
			q.pollFor(mailer, c.mailSlots)
			q.updates()
			for range 5 {
				q.after(150 * time.Millisecond)
			}
			if got := q.pollFor(mailer, 1); !slices.Equal(got, mail) {
				t.Errorf("the mailer got %v, want %v", got, mail)
			}
			if total, _ := q.updates(); total != 3 {
				t.Errorf("%d rows were written, want 3: two to wake a task of each type, and one to start the mail", total)
			}
		})
	}
}

// S25: a new task takes the slot that a woken one has left unused for a second, instead of joining the wait list.
func TestS25_NewTaskTakesUnusedSlot(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	q.load(3, onKey+", 'task_name', 'export'")
	q.blockAll()
	q.after(0)
	q.clock.Forward(t, time.Second)
	mail := q.load(1, onKey+", 'task_name', 'mail'")
	if got := q.pollFor(q.workerFor("{mail}"), 1); !slices.Equal(got, mail) {
		t.Errorf("the mailer got %v, want %v", got, mail)
	}
}

// S8: a woken task keeps its slot while a worker that takes it is idle, although a worker of the next task is idle too.
func TestS8_OtherTypeWaitsForAnIdleWorker(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	export, mail := q.load(1, onKey+", 'task_name', 'export'"), q.load(1, onKey+", 'task_name', 'mail'")
	q.blockAll()
	exporter, mailer := q.workerFor("{export}"), q.workerFor("{mail}")
	q.pollFor(exporter, 1)
	q.after(0)
	q.after(500 * time.Millisecond)
	if got := append(q.pollFor(mailer, 1), q.pollFor(exporter, 1)...); !slices.Equal(got, export) {
		t.Errorf("%v started, want the export %v and not the mail %v", got, export, mail)
	}
}

// S22, S25: an idle worker runs its backlog from between the tasks of a busy one, at a few writes for each.
func TestS25_BacklogBetweenAnotherType(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newCountingEnv(t)
	ids := q.load(400, onKey+", 'task_name', case when i % 2 = 0 then 'export' else 'mail' end")
	q.blockAll()
	q.Expire(t, q.lease) // it could take the busy worker's tasks
	exporter, mailer := q.workerFor("{export}"), q.workerFor("{mail}")
	q.pollFor(exporter, 0)
	q.updates()
	q.after(0)
	q.after(time.Second)
	for i := 1; i < 40; i += 2 {
		got := q.pollFor(mailer, 5)
		if !slices.Equal(got, ids[i:i+1]) {
			t.Fatalf("the mailer got %v, want task %d", got, i)
		}
		q.finish(got)
	}
	if total, _ := q.updates(); total > 20*6 {
		t.Errorf("20 starts took %d updates", total)
	}
}

// S25, Y2: a batch that waits to fill keeps no free slot from a single task, and a single task keeps none from a batch.
func TestS25_BatchesAndSingleTasks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ first, second, batchOf string }{{"batched", "single", ""}, {"single", "batched", "batched"}} {
		t.Run(c.first, func(t *testing.T) {
			q := newLimitEnv(t)
			q.load(3, fmt.Sprintf("%s, 'task_name', '%s'", onKey, c.first))
			want := q.load(1, fmt.Sprintf("%s, 'task_name', '%s'", onKey, c.second))[0]
			q.blockAll()
			q.Expire(t, q.lease)
			lease := Value[uuid.UUID](t, q.Pool,
				"select pgqueue.open_lease('w', task_names => '{batched,single}', batch_names => '{batched}', namespace => $1::text)", q.NS)
			q.after(0)
			q.after(time.Second)
			params := gen.ClaimParams{LeaseID: lease, Namespace: &q.NS}
			if c.batchOf != "" {
				params.BatchOf = &c.batchOf
			}
			if got, err := gen.Claim(t.Context(), q.Pool, params); err != nil || len(got) != 1 || got[0].ID != want {
				t.Errorf("claimed %s, %v; want the task of type %s", Show(got), err, c.second)
			}
		})
	}
}

// S25: tasks whose type has no worker leave their wait list together, so that outcomes reach the tasks behind them. There are over
// 100, because fewer would also leave if their worker were only busy.
func TestS25_BacklogWithoutWorkersLeaves(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	ids := q.load(303, onKey+", 'task_name', case when i < 300 then 'retired' else 'work' end")
	q.blockAll()
	q.Expire(t, q.lease)
	q.lease = q.workerFor("{work}")
	q.after(0)
	q.after(100 * time.Millisecond)
	for _, id := range ids[300:] {
		q.complete(q.starts(id))
	}
}

// S25, S9: a task starts from behind a long backlog whose other key is full, also while another worker's tasks are ahead of both.
func TestS25_TaskBehindAnotherKey(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for _, priority := range []string{"0", "5"} {
		t.Run("of priority "+priority, func(t *testing.T) { taskBehindAnotherKey(t, priority) })
	}
}

func taskBehindAnotherKey(t *testing.T, priority string) {
	q := newLimitEnv(t)
	q.limit("'k', capacity => 5")
	q.load(200, onKey+", 'task_name', 'export', 'priority', 9")
	q.load(3000, "'resource_keys', array['k', 'z'], 'task_name', 'mail', 'priority', "+priority)
	want := q.load(1, onKey+", 'task_name', 'mail'")
	q.blockAll()
	q.limit("'z', capacity => 0")
	exporter, mailer := q.workerFor("{export}"), q.workerFor("{mail}")
	q.pollFor(exporter, 0)
	var got []uuid.UUID
	for range 6 {
		q.after(500 * time.Millisecond)
		got = append(got, q.pollFor(mailer, 10)...)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the mailer got %v, want %v", got, want)
	}
}

// S8, L1: new tasks do not pass the blocked tasks of their worker, although the wait list begins with tasks that nobody claims.
func TestS8_OrderBehindABusyWorker(t *testing.T) {
	t.Parallel()
	for _, priority := range []string{"0", "-1"} {
		t.Run(priority, func(t *testing.T) {
			q := newLimitEnv(t)
			q.load(5, onKey+", 'task_name', 'other'")
			blocked := q.load(2, onKey)
			q.blockAll()
			q.pollFor(q.workerFor("{other}"), 0)
			q.after(0)
			q.clock.Forward(t, 2*time.Second)
			q.lease = q.workerFor("{work}")
			q.load(1, onKey+", 'priority', "+priority)
			q.starts()
			q.after(0)
			q.starts(blocked[0])
		})
	}
}

// S5: once the sweep has let an idle worker pass a busy one's tasks, outcomes hand the slot to its next task without another sweep.
func TestS5_BacklogBehindABusyWorker(t *testing.T) {
	t.Parallel()
	for _, priority := range []string{"0", "1"} {
		t.Run(priority, func(t *testing.T) {
			q := newLimitEnv(t)
			q.load(60, onKey+", 'task_name', 'other', 'priority', "+priority)
			blocked := q.load(5, onKey)
			q.blockAll()
			q.Expire(t, q.lease) // it could take the busy worker's tasks
			q.pollFor(q.workerFor("{other}"), 0)
			q.lease = q.workerFor("{work}")
			q.after(0)
			q.after(time.Second)
			for _, id := range blocked {
				q.complete(q.starts(id))
			}
			q.CheckNamespace(t)
		})
	}
}

// twoServices blocks that many exports of a priority, and then 200 mails on the key k. It returns the mails, and opens a lease for them as q.lease.
func (q *limitEnv) twoServices(exports, priority int) []uuid.UUID {
	q.t.Helper()
	q.load(exports, fmt.Sprintf("%s, 'task_name', 'export', 'priority', %d", onKey, priority))
	mails := q.load(200, onKey+", 'task_name', 'mail'")
	q.blockAll()
	q.Expire(q.t, q.lease)
	q.lease = q.workerFor("{mail}")
	return mails
}

// S5, S6: behind a busy worker's backlog, every kind of outcome hands the slot to the next task of its own worker, without a sweep.
func TestS5_OutcomesPassABusyWorker(t *testing.T) {
	t.Parallel()
	for name, outcome := range map[string]string{
		"success":  "select pgqueue.complete($1::uuid, 1, namespace => $2::text)",
		"retry":    "select pgqueue.fail($1::uuid, 1, 'error', retry_after => '1 hour', namespace => $2::text)",
		"not kept": "select pgqueue.set_retention('0', namespace => $2::text), pgqueue.complete($1::uuid, 1, namespace => $2::text)",
	} {
		for priority := range 2 {
			t.Run(fmt.Sprint(name, " behind priority ", priority), func(t *testing.T) {
				q := newLimitEnv(t)
				mails := q.twoServices(120, priority)
				q.pollFor(q.workerFor("{export}"), 0)
				q.after(0)
				q.after(time.Second)
				for _, id := range mails[:4] {
					q.starts(id)
					Exec(t, q.Pool, outcome, id.String(), q.NS)
				}
			})
		}
	}
}

// S8: the outcomes of a fast worker do not keep a key from an idle worker whose task is first, although that one does not listen.
func TestS8_IdleWorkerThatDoesNotListen(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	q.twoServices(5, 0)
	exporter := q.workerFor("{export}")
	poll := func(slots int) int {
		return Value[int](t, q.Pool, "select count(id) from pgqueue.poll($1::uuid, $2::integer, namespace => $3::text)", exporter.String(), slots, q.NS)
	}
	poll(0)
	q.after(0)
	q.after(time.Second)
	mail := q.ClaimMany(t, q.Pool, q.lease, 1)
	q.clock.Forward(t, time.Second)
	q.complete(mail)
	q.starts()
	if exports := poll(1); len(mail) != 1 || exports != 1 {
		t.Errorf("%d mails and then %d exports started, want one of each", len(mail), exports)
	}
}

// S14: a rate with a short period is reached behind the tasks of a busy worker, whether they are few or many.
func TestS14_RateBehindABusyWorker(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for _, exports := range []int{20, 300} {
		q := newLimitEnv(t)
		q.limit("'k', rate => 1, per => '40 ms'")
		q.twoServices(exports, 0)
		q.pollFor(q.workerFor("{export}"), 0)
		started := 0
		for elapsed := time.Duration(0); elapsed < 5*time.Second; {
			next := q.Sweep(t)
			if tasks := q.pollFor(q.lease, 50); elapsed >= time.Second {
				started += len(tasks)
			}
			q.clock.Forward(t, next)
			elapsed += next
		}
		if started < 95 {
			t.Errorf("behind %d exports, %d mails started in 4 seconds, want at least 95 of 100", exports, started)
		}
	}
}
