package feature_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// These tests cover the wait lists of a key that has free capacity. TestS5_L1_J1_ProgressModel checks the same rules on random histories.

// blockAll closes the key k until claims have blocked every due task, and then reopens it.
func (q limitEnv) blockAll() {
	q.t.Helper()
	Exec(q.t, q.Pool, "select pgqueue.close_scope('k', delay => '1 hour', namespace => $1::text)", q.NS)
	lease := q.Lease(q.t, time.Hour)
	for Value[bool](q.t, q.Pool, "select exists (select from pgqueue.task_live where namespace = $1::text and claimable)", q.NS) {
		q.WantStarts(q.t, q.Pool, lease)
	}
	Exec(q.t, q.Pool, "select pgqueue.close_lease($2::uuid, namespace => $1::text)", q.NS, lease.String())
	Exec(q.t, q.Pool, "select pgqueue.close_scope('k', delay => '0', namespace => $1::text)", q.NS)
}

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

// work lets a worker with one slot run a task every 0.1 seconds, for that long.
func (q limitEnv) work(d time.Duration) {
	q.t.Helper()
	for range d / (100 * time.Millisecond) {
		q.after(100 * time.Millisecond)
		q.complete(q.ClaimMany(q.t, q.Pool, q.lease, 1))
	}
}

// S25, J1: tenants take turns soon after claims have stopped reaching the limit, whatever the capacity, and wherever their tasks wait.
func TestS25_TenantsTakeTurnsAgain(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, limit := range []string{"capacity => 2", "capacity => 1000", "rate => 100, per => '1 second'"} {
		t.Run(limit, func(t *testing.T) {
			q := newLimitEnv(t)
			q.limit("'k', " + limit)
			q.load(1500, onKey+", 'fairness_key', 'large'")
			blocked := q.load(20, onKey+", 'fairness_key', 'small'")
			q.blockAll()
			q.work(1500 * time.Millisecond)
			if status := q.Task(t, blocked[0]).Status; status != gen.TaskStatusSuccessful {
				t.Errorf("the small tenant's first task is %s", status)
			}
			arrived := q.load(1, onKey+", 'fairness_key', 'new'")
			q.work(300 * time.Millisecond)
			if status := q.Task(t, arrived[0]).Status; status != gen.TaskStatusSuccessful {
				t.Errorf("the new tenant's task is %s", status)
			}
			q.CheckNamespace(t)
		})
	}
}

// S25, J2: below the limit, tenants in a wait list get their shares of one large claim, and of many small ones between two sweeps.
func TestS25_WeightsInAWaitList(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, c := range []struct{ capacity, size, claims int }{{100, 96, 1}, {5, 4, 10}} {
		q := newLimitEnv(t)
		q.limit(fmt.Sprintf("'k', capacity => %d", c.capacity))
		Exec(t, q.Pool, "select pgqueue.set_fairness_weight('heavy', 3, $1::text)", q.NS)
		q.load(600, onKey+", 'fairness_key', case when i < 300 then 'light' else 'heavy' end, 'payload', i >= 300")
		q.blockAll()
		q.after(0)
		claim := func(size, claims int) (heavy int) {
			for range claims {
				tasks := q.ClaimMany(t, q.Pool, q.lease, size)
				q.complete(tasks)
				heavy += len(slices.DeleteFunc(tasks, func(task gen.ClaimedTask) bool { return string(task.Payload) != "true" }))
			}
			return heavy
		}
		claim(1, 1)
		q.clock.Forward(t, time.Second)
		claim(min(c.size, 4), c.claims)
		q.after(0)
		if got, want := claim(c.size, c.claims), c.size*c.claims*3/4; got < want-3 || got > want+3 {
			t.Errorf("with capacity %d, the heavy tenant got %d starts, want %d", c.capacity, got, want)
		}
	}
}

// S22: below the limit, new tasks start past the wait list. Their outcomes do not wake more of it than can run.
func TestS22_WokenTasksDoNotPileUp(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	q.limit("'k', capacity => 3")
	q.load(50, onKey)
	q.blockAll()
	q.work(1200 * time.Millisecond)
	before := explainScope(t, q.Env, "k").Waiting
	for range 10 {
		q.load(1, onKey+", 'priority', 1")
		q.complete(q.ClaimMany(t, q.Pool, q.lease, 1))
	}
	q.wantBlocked("k", before)
}

// S22: until an upgrade has built the index of groups, the sweep does not read a wait list once for each tenant.
func TestS22_SweepBeforeItsIndex(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "the statistics of the rows are on the other nodes")
	q := newLimitEnv(t, pgtest.Alone(), pgtest.Private())
	Exec(t, q.Pool, "drop index pgqueue.task_wait_group_idx")
	q.limit("'k', capacity => 3")
	q.load(500, onKey+", 'fairness_key', 'f' || i % 20")
	q.blockAll()
	q.work(100 * time.Millisecond)
	q.clock.Forward(t, 2*time.Second)
	conn := q.Session(t, ReadCommitted)
	if read := EntriesRead(t, conn, "task_wait_idx task_live_pkey", func() { Exec(t, conn, "select pgqueue.wake_step($1::text)", q.NS) }); read > 100 {
		t.Errorf("the sweep read %d index entries", read)
	}
}

// S25: tasks whose type has no worker leave their wait list together, so that outcomes reach the tasks behind them.
func TestS25_BacklogWithoutWorkersLeaves(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	ids := q.load(53, onKey+", 'task_name', case when i < 50 then 'retired' else 'work' end")
	q.blockAll()
	q.Expire(t, q.lease)
	q.lease = q.workerFor("{work}")
	q.after(0)
	q.after(100 * time.Millisecond)
	for _, id := range ids[50:] {
		q.complete(q.starts(id))
	}
}

// S8, S22: while claims reach the limit, its wait list keeps its order and is not rewritten, although the sweep sees free capacity.
func TestS22_ReachedLimitKeepsItsWaitList(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, c := range map[string]struct{ limit, fields string }{
		"capacity": {"capacity => 2", ""},
		"rate":     {"rate => 2, per => '1 second'", ""},
		"costs":    {"rate => 25, per => '1 second'", `, 'resource_costs', '{"k": 10}'::jsonb`},
	} {
		t.Run(name, func(t *testing.T) {
			q := newLimitEnv(t)
			q.limit("'k', " + c.limit)
			ids := q.load(40, onKey+", 'fairness_key', 'f' || i / 20"+c.fields)
			q.blockAll()
			for first := 0; first < 8; first += 2 {
				q.after(1100 * time.Millisecond)
				q.after(1100 * time.Millisecond)
				if got := explainScope(t, q.Env, "k").Waiting; got < int64(37-first) {
					t.Fatalf("after %d starts, only %d tasks are blocked", first, got)
				}
				q.complete(q.starts(ids[first : first+2]...))
			}
		})
	}
}

// S22, S25: a wait list stays through short pauses of its limit. After a minute it is emptied, slowly at first.
func TestS25_WaitListIsEmptied(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newLimitEnv(t)
	q.limit("'k', capacity => 4")
	q.load(121, onKey)
	q.blockAll()
	q.work(100 * time.Millisecond)
	q.after(59 * time.Second)
	q.wantBlocked("k", 116)
	q.after(time.Second)
	q.wantBlocked("k", 110)
	q.after(20 * time.Minute)
	q.wantBlocked("k", 0)
}

// S22: a key that is below its limit between closures has about as many tasks rewritten as start, not its tenants' backlogs.
func TestS22_LimitThatIsReachedNowAndThen(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newCountingEnv(t)
	q.limit("'k', capacity => 10")
	q.load(2000, onKey+", 'fairness_key', 'f' || i / 400")
	q.blockAll()
	q.updates()
	for range 2 {
		q.work(4 * time.Second)
		q.blockAll()
	}
	if total, _ := q.updates(); total > 80*5 {
		t.Errorf("80 starts took %d updates", total)
	}
}

// S25, L1: the largest claim finds every task that fits, although smaller claims and time have changed how many do.
func TestS25_LargeClaimKeepsPriorities(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, limit := range []string{"capacity => 200", "rate => 200, per => '1 second'", "capacity => 200, rate => 100000, per => '1 minute'"} {
		t.Run(limit, func(t *testing.T) {
			q := newLimitEnv(t)
			q.limit("'k', " + limit)
			q.load(400, onKey+", 'priority', 9")
			q.blockAll()
			q.work(1500 * time.Millisecond)
			q.complete(q.ClaimMany(t, q.Pool, q.lease, 3))
			q.clock.Forward(t, 500*time.Millisecond)
			q.load(50, "'priority', 0")
			free := 200 - Value[int](t, q.Pool, `select count(*) from pgqueue.task_view
				where namespace = $1::text and started_at > pgqueue._now() - interval '1 second' and $2::boolean`, q.NS, limit[0] == 'r')
			got := q.ClaimMany(t, q.Pool, q.lease, free)
			if low := slices.IndexFunc(got, func(task gen.ClaimedTask) bool { return task.Priority < 9 }); low >= 0 || len(got) != free {
				t.Errorf("a claim of %d got %d tasks, and those from %d on have a lower priority", free, len(got), low)
			}
		})
	}
}

// S25, S22: a worker gets its tasks from behind a backlog of another type, whose worker is busy. Only those tasks are written.
func TestS25_TaskBehindAnotherType(t *testing.T) {
	slow.Test(t)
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
				q.after(time.Second)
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
	exporter, mailer := q.workerFor("{export}"), q.workerFor("{mail}")
	q.pollFor(exporter, 0)
	q.updates()
	next := q.Sweep(t)
	for i := 1; i < 40; i += 2 {
		if next > 100*time.Millisecond {
			t.Fatalf("before task %d, the sweep pauses for %v", i, next)
		}
		q.clock.Forward(t, next)
		next = q.Sweep(t)
		got := q.pollFor(mailer, 5)
		if !slices.Equal(got, ids[i:i+1]) {
			t.Fatalf("the mailer got %v, want task %d", got, i)
		}
		q.finish(got)
	}
	if total, _ := q.updates(); total > 20*5 {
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

// S14: workers that do not listen use a rate by following next_poll. Their polls do not grow with their number, and other workers get none.
func TestS14_WorkersThatDoNotListen(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, workers := range []int{1, 20} {
		t.Run(fmt.Sprint(workers), func(t *testing.T) {
			const interval, seconds, rate = 2 * time.Second, 12, 5
			q := newLimitEnv(t)
			q.limit(fmt.Sprintf("'k', rate => %d, per => '1 second'", rate))
			q.load(100, onKey)
			leases := []uuid.UUID{q.workerFor("{other}")}
			for range workers {
				leases = append(leases, q.workerFor("{work}"))
			}
			due, polls := make([]time.Duration, len(leases)), make([]int, len(leases))
			var now, sweepDue time.Duration
			var starts []time.Duration
			for now < seconds*time.Second {
				if next := slices.Index(due, now); next < 0 {
					sweepDue = now + q.Sweep(t)
				} else {
					rows, err := gen.Poll(t.Context(), q.Pool, gen.PollParams{LeaseID: leases[next], MaxTasks: new(10), Namespace: &q.NS})
					NoError(t, err)
					polls[next]++
					due[next] = now + interval
					if wait := rows[len(rows)-1].NextPoll; wait != nil {
						due[next] = now + min(*wait, interval)
					}
					starts = append(starts, slices.Repeat([]time.Duration{now}, len(rows)-1)...)
				}
				step := min(slices.Min(due), sweepDue) - now
				q.clock.Forward(t, step)
				now += step
			}
			steady := starts[2*rate:] // the first polls come before the sweep has found the key
			if used := float64(len(steady)-rate) / (steady[len(steady)-rate] - steady[0]).Seconds() / rate; used < 0.9 || len(steady) < 7*rate {
				t.Errorf("%d tasks started, which use %.2f of the rate", len(starts), used)
			}
			if polls[0] != seconds/2 || slices.Max(polls) > 3*seconds {
				t.Errorf("the workers polled %v times; the first runs another type", polls)
			}
		})
	}
}

// S22: a claim that does not have to wait for its keys creates no multixact.
func TestS22_ClaimsCreateNoMultixacts(t *testing.T) {
	NotOnCitus(t, "the rows are on the other nodes")
	q := newLimitEnv(t, pgtest.Alone())
	const multixacts = "select mxid_age(datminmxid) from pg_database where datname = current_database()"
	before := Value[int](t, q.Pool, multixacts)
	for range 10 {
		q.complete(q.starts(q.load(3, "'resource_keys', array['shared' || i, 'own' || gen_random_uuid()]")...))
	}
	if got := Value[int](t, q.Pool, multixacts) - before; got != 0 {
		t.Errorf("10 claims created %d multixacts", got)
	}
}
