package feature_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// limitEnv is an environment with one lease, for tests of the wait lists of resource keys.
type limitEnv struct {
	*Env
	t     *testing.T
	clock Clock
	lease uuid.UUID
}

func newLimitEnv(t *testing.T, options ...pgtest.Option) limitEnv {
	t.Helper()
	e, clock := NewClockEnv(t, options...)
	clock.Stop(t, Noon)
	return limitEnv{e, t, clock, e.Lease(t, 24*time.Hour)}
}

// limit calls declare_scope with the arguments.
func (q limitEnv) limit(arguments string) {
	q.t.Helper()
	Exec(q.t, q.Pool, "select pgqueue.declare_scope("+arguments+", namespace => $1::text)", q.NS)
}

// load enqueues n tasks that start in the returned order. fields are the arguments of jsonb_build_object for task i, from 0.
func (q limitEnv) load(n int, fields string) (ids []uuid.UUID) {
	q.t.Helper()
	q.clock.Forward(q.t, time.Duration(n)*time.Microsecond)
	for first := 0; first < n; first += 5000 {
		for _, id := range Value[[]string](q.t, q.Pool, `select array_agg(task_id::text order by ordinal) from pgqueue.enqueue_many((
			select jsonb_agg(jsonb_build_object('task_name', 'work', 'run_after', pgqueue._now() - ($2::integer - i) * interval '1 us', `+fields+`))
			from generate_series($1::integer, least($1::integer + 5000, $2::integer) - 1) i), namespace => $3::text)`, first, n, q.NS) {
			ids = append(ids, uuid.MustParse(id))
		}
	}
	return ids
}

func (q limitEnv) starts(want ...uuid.UUID) []gen.ClaimedTask {
	q.t.Helper()
	return q.WantStarts(q.t, q.Pool, q.lease, want...)
}

func (q limitEnv) complete(tasks []gen.ClaimedTask) {
	q.t.Helper()
	for _, task := range tasks {
		q.Complete(q.t, q.Pool, task)
	}
}

// after lets the time pass, and runs the sweep.
func (q limitEnv) after(d time.Duration) {
	q.t.Helper()
	q.clock.Forward(q.t, d)
	q.Sweep(q.t)
}

// begin returns a session with an open transaction.
func (q limitEnv) begin() *pgx.Conn {
	q.t.Helper()
	conn := q.Session(q.t, ReadCommitted)
	Exec(q.t, conn, "begin")
	return conn
}

func (q limitEnv) wantBlocked(key string, want int64) {
	q.t.Helper()
	if got := explainScope(q.t, q.Env, key).Waiting; got != want {
		q.t.Fatalf("%s blocks %d tasks, want %d", key, got, want)
	}
}

const onKey = "'resource_keys', array['k']"

// S6: a task that has been woken keeps its place in the wait list, but no function shows it as blocked.
func TestS6_WokenTaskIsNotBlocked(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	ids := q.load(3, onKey+", 'fairness_key', 'f'")
	q.complete(q.starts(ids[0]))
	both := fmt.Sprintf("array['%s', '%s']::uuid[]", ids[1], ids[2])
	for _, blocked := range []string{
		"count(waits_for) from pgqueue.task_view where namespace = $1::text",
		"count(waits_for) from unnest(" + both + ") i, pgqueue.get_task(i, $1::text)",
		"count(waits_for) from pgqueue.list_tasks(" + both + ", $1::text)",
		"count(waits_for) from pgqueue.run_now(" + both + ", namespace => $1::text)",
		"count(*) from unnest(" + both + ") i, pgqueue.explain_task(i, $1::text) e where e::text like '%key k%'",
		"count(*) from pgqueue.list_wait_states(" + both + ", namespace => $1::text) e where e::text like '%key k%'",
		"cardinality(task_ids) from pgqueue.find_tasks(statuses => '{BLOCKED}', namespace => $1::text)",
		"blocked from pgqueue.count_waiting($1::text)",
		"due from pgqueue.count_blocked(namespace => $1::text)",
		"blocked from pgqueue.list_fairness_keys(namespace => $1::text)",
		"waiting from pgqueue.explain_scope('k', $1::text)",
		"waiting from pgqueue.list_scopes(namespace => $1::text)",
	} {
		if got := Value[int](t, q.Pool, "select "+blocked, q.NS); got != 1 {
			t.Errorf("select %s: %d, want 1", blocked, got)
		}
	}
}

// S2, S10, L13: a woken task that no claim takes does not keep the slot from the tasks behind it.
func TestS2_WokenTaskThatDoesNotStart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, neglect := range map[string]func(q *limitEnv, id uuid.UUID){
		"another type": func(q *limitEnv, _ uuid.UUID) {
			q.lease = Value[uuid.UUID](q.t, q.Pool, "select pgqueue.open_lease('w', '1 day', task_names => '{work}', namespace => $1::text)", q.NS)
		},
		"locked": func(q *limitEnv, id uuid.UUID) {
			Exec(q.t, q.begin(), "select from pgqueue.task_live where namespace = $1::text and id = $2::uuid for update", q.NS, id.String())
		},
		"postponed": func(q *limitEnv, id uuid.UUID) {
			Exec(q.t, q.Pool, "select pgqueue.run_now(array[$2::uuid], delay => '1 hour', namespace => $1::text)", q.NS, id.String())
		},
	} {
		t.Run(name, func(t *testing.T) {
			q := newLimitEnv(t)
			ids := q.load(4, onKey+", 'task_name', case when i = 1 then 'other' else 'work' end")
			q.complete(q.starts(ids[0]))
			neglect(&q, ids[1])
			q.after(time.Second)
			q.complete(q.starts(ids[2]))
			q.starts(ids[3])
		})
	}
}

// S8: a new task does not take the slot of a woken one that another claim has just locked.
func TestS8_WokenTaskKeepsItsSlot(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	ids := q.load(2, onKey)
	q.complete(q.starts(ids[0]))
	other := q.begin()
	Exec(t, other, "select from pgqueue.task_live where namespace = $1::text and claimable for update", q.NS)
	q.load(1, onKey)
	q.starts()
	Exec(t, other, "commit")
	q.starts(ids[1])
}

// S5, S8: blocked tasks keep their order if no recorded wait list covers them.
func TestS8_UnrecordedWaitLists(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, forget := range map[string]string{
		"after an upgrade":   "update pgqueue.resource_key set lines = null where namespace = $1::text",
		"the key was pruned": "delete from pgqueue.resource_key where namespace = $1::text",
		"edited by hand":     "update pgqueue.task_live set priority = priority + 5 where namespace = $1::text",
	} {
		t.Run(name, func(t *testing.T) {
			q := newLimitEnv(t)
			q.limit("'k', capacity => 0")
			ids := q.load(4, onKey+", 'priority', -i / 2")
			q.starts()
			Exec(t, q.Pool, forget, q.NS)
			q.limit("'k'")
			for _, id := range ids {
				if name == "edited by hand" {
					q.Sweep(t)
				} else {
					q.load(1, onKey+", 'priority', -9") // its claim finds the wait lists
				}
				q.complete(q.starts(id))
			}
		})
	}
}

// S5, S9: outcomes alone keep tasks with several keys going, in whatever order the keys become free.
func TestS9_WaitListsDoNotWaitForEachOther(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	base, random := newLimitEnv(t), slow.Rand(t, 1)
	sets := []string{"a", "b", "c", "a,b", "b,a", "b,c", "c,a", "a,b,c"}
	for range 40 {
		q := limitEnv{Env: base.NewNamespace(), t: t, clock: base.clock}
		q.lease = q.Lease(t, time.Hour)
		var running []gen.ClaimedTask
		for step := 0; step < 40 || len(running) > 0; step++ {
			if step < 40 && random.IntN(3) > 0 {
				q.load(1, "'resource_keys', '{"+sets[random.IntN(len(sets))]+"}'::text[]")
			} else if len(running) > 0 {
				i := random.IntN(len(running))
				q.Complete(t, q.Pool, running[i])
				running = slices.Delete(running, i, i+1)
			}
			running = append(running, q.ClaimMany(t, q.Pool, q.lease, 100)...)
			idle := Value[string](t, q.Pool, `select coalesce(string_agg(concat_ws(' ', w.resource_keys, w.waits_for), '; '), '')
				from pgqueue.task_live w where w.namespace = $1::text and w.status = 'READY' and not w.claimable and not exists (
					select from pgqueue.task_live r where r.namespace = $1::text
						and (r.status = 'RUNNING' and r.resource_keys && w.resource_keys or r.status = 'READY' and r.claimable))`, q.NS)
			if idle != "" {
				t.Fatalf("after step %d, tasks wait although their keys are free: %s", step, idle)
			}
		}
	}
}

// S5, S9: a task that stands for the tasks of another wait list must not hold them up while its third key is full.
func TestS9_ThirdKeyHoldsUpNoOtherTask(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	add := func(keys string) uuid.UUID { return q.load(1, "'resource_keys', '{"+keys+"}'::text[]")[0] }
	onC := q.starts(add("c"))
	add("a,b,c")
	withoutA := add("b,c")
	q.starts()
	onB := q.starts(add("b"))
	q.load(1, "'resource_keys', '{a,b}'::text[], 'run_after', pgqueue._now() - interval '10 seconds'")
	q.starts()
	q.complete(onC)
	q.starts() // the task with three keys moves from the wait list of c to that of b
	q.starts(add("a"))
	q.complete(onB)
	var started []gen.ClaimedTask
	for range 3 { // each of the two tasks with key a may take a claim to move on
		started = append(started, q.ClaimMany(t, q.Pool, q.lease, 100)...)
	}
	if len(started) != 1 || started[0].ID != withoutA {
		t.Errorf("%d tasks started, want only the one whose keys are free", len(started))
	}
}

// S6: tasks whose first key has become free are soon listed with the key that still blocks them.
func TestS6_ListedWithTheKeyThatIsFull(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	running := q.starts(q.load(1, onKey)...)
	q.load(5, "'resource_keys', array['k', 'z']")
	q.starts()
	q.limit("'z', capacity => 0")
	q.complete(running)
	q.starts()
	q.after(2 * time.Second)
	q.starts()
	q.wantBlocked("z", 5)
}

// S5, L13: one step of the sweep gets past a blocked backlog of a type that has lost its workers.
func TestS5_BacklogWithoutWorkers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newLimitEnv(t)
	ids := q.load(300, onKey+", 'task_name', case when i < 299 then 'other' else 'work' end")
	q.complete(q.starts(ids[0]))
	q.Expire(t, q.lease)
	q.lease = Value[uuid.UUID](t, q.Pool, "select pgqueue.open_lease('w', task_names => '{work}', namespace => $1::text)", q.NS)
	q.Sweep(t)
	q.starts(ids[299])
}

// S5, Y2: a batch does not wait if only its key's capacity keeps it from filling.
func TestS5_BatchLargerThanTheCapacity(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	q.limit("'k', capacity => 2")
	q.load(10, onKey)
	lease := Value[uuid.UUID](t, q.Pool,
		"select pgqueue.open_lease('w', task_names => '{work}', batch_names => '{work}', namespace => $1::text)", q.NS)
	for i := range 3 {
		batch, err := gen.Claim(t.Context(), q.Pool,
			gen.ClaimParams{LeaseID: lease, MaxTasks: new(5), BatchOf: new("work"), BatchWait: new(time.Minute), Namespace: &q.NS})
		if err != nil || len(batch) != 2 {
			t.Fatalf("batch %d has %d tasks, want 2: %v", i, len(batch), err)
		}
		q.complete(batch)
	}
}

// S1: far below its capacity, a claim checks only some of a key's holders. The limit is exact all the same.
func TestS1_ManyHolders(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newLimitEnv(t)
	q.limit("'k', capacity => 200")
	q.load(300, onKey)
	q.complete(q.ClaimMany(t, q.Pool, q.lease, 60)[40:])
	for range 20 {
		q.complete(q.ClaimMany(t, q.Pool, q.lease, 2))
	}
	q.CheckNamespace(t)
	if got := len(q.ClaimMany(t, q.Pool, q.lease, 300)); got != 160 {
		t.Errorf("%d tasks started beside 40 running ones, want 160", got)
	}
}

// S14: a rate reopens on time, although a search of all keys with wait lists takes several steps.
func TestS14_BesideManyBlockedKeys(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newLimitEnv(t)
	q.limit("'z:*', capacity => 0")
	q.limit("'k', rate => 1, per => '100 ms'")
	q.load(1100, "'resource_keys', array['z:' || i]")
	ids := q.load(4, onKey)
	q.ClaimMany(t, q.Pool, q.lease, 2000)
	q.Sweep(t)
	for _, id := range ids[1:] {
		q.after(103 * time.Millisecond)
		q.starts(id)
	}
}

// L17: a task with an empty list of resource keys has none, so it can be prefetched.
func TestL17_EmptyKeyList(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	Exec(t, q.Pool, "select pgqueue.enqueue('work', resource_keys => k::text[], namespace => $1::text) from unnest(array['{k}', '{}', '{}']) k", q.NS)
	Exec(t, q.Pool, "update pgqueue.task_live set priority = 1 where namespace = $1::text and resource_keys = '{k}'", q.NS)
	tasks, err := gen.Claim(t.Context(), q.Pool, gen.ClaimParams{LeaseID: q.lease, MaxTasks: new(3), Prefetch: new(2), Namespace: &q.NS})
	if err != nil || len(tasks) != 3 || tasks[0].Fence == nil || tasks[1].Fence != nil {
		t.Errorf("claimed %s, %v; want three tasks, and a fence only for the first", Show(tasks), err)
	}
}
