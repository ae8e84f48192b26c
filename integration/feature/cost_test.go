package feature_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// costEnv is a namespace with a stopped clock, in which the key llm has a rate of 1000 a minute.
type costEnv struct {
	*Env

	t     *testing.T
	clock Clock
	lease uuid.UUID
}

func costCases(t *testing.T, cases map[string]func(*testing.T, costEnv)) {
	t.Helper()
	base, clock := NewClockEnv(t)
	for name, run := range cases {
		t.Run(name, func(t *testing.T) {
			clock.Stop(t, Noon)
			e := base.NewNamespace()
			q := costEnv{e, t, clock, e.Lease(t, 24*time.Hour)}
			q.rate("llm", 1000, time.Minute)
			run(t, q)
			q.CheckNamespace(t)
		})
	}
}

func (q costEnv) rate(key string, rate int, per time.Duration) {
	q.t.Helper()
	q.Limit(q.t, gen.DeclareScopeParams{Key: key, Rate: &rate, Per: &per})
}

// do calls a function in the namespace.
func (q costEnv) do(function, arguments string) {
	q.t.Helper()
	Exec(q.t, q.Pool, "select pgqueue."+function+"("+arguments+", namespace => $1::text)", q.NS)
}

// add enqueues a task that has the cost for llm and for each further key, and is due after the previous one.
func (q costEnv) add(queue string, cost int, keys ...string) uuid.UUID {
	q.t.Helper()
	keys = append(keys, "llm")
	costs := map[string]int{}
	for _, key := range keys {
		costs[key] = cost
	}
	q.clock.Forward(q.t, time.Microsecond)
	return q.Add(q.t, gen.EnqueueParams{TaskName: queue, Queue: &queue, ResourceKeys: keys, ResourceCosts: []byte(Show(costs))})
}

// starts checks that a claim from the queue starts exactly these tasks.
func (q costEnv) starts(queue string, want ...uuid.UUID) []gen.ClaimedTask {
	q.t.Helper()
	claimed := q.ClaimMany(q.t, q.Pool, q.lease, 100, queue)
	var got []uuid.UUID
	for _, task := range claimed {
		got = append(got, task.ID)
	}
	if Show(got) != Show(want) {
		q.t.Fatalf("started %v in %s, want %v; llm is %s", got, queue, want, Show(q.state()))
	}
	return claimed
}

func (q costEnv) after(delay time.Duration) {
	q.t.Helper()
	q.clock.Forward(q.t, delay)
	q.Sweep(q.t)
}

func (q costEnv) state() gen.RateState {
	q.t.Helper()
	state, err := gen.ExplainRate(q.t.Context(), q.Pool, gen.ExplainRateParams{Key: "llm", Namespace: &q.NS})
	NoError(q.t, err)
	return state
}

func (q costEnv) wantUsed(want int64) {
	q.t.Helper()
	if got := *q.state().Used; got != want {
		q.t.Fatalf("%d of the rate is used, want %d", got, want)
	}
}

func (q costEnv) wantStartable(queue string, want int) {
	q.t.Helper()
	if got := Value[int](q.t, q.Pool, "select pgqueue.count_startable(array[$2::text], namespace => $1::text)", q.NS, queue); got != want {
		q.t.Fatalf("count_startable is %d for %s, want %d", got, queue, want)
	}
}

func TestS17_Charges(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	costCases(t, map[string]func(*testing.T, costEnv){
		"tasks start in order while they fit": func(t *testing.T, q costEnv) {
			first, second, third, cheap := q.add("a", 400), q.add("a", 400), q.add("a", 400), q.add("a", 1)
			q.wantStartable("a", 2)
			q.starts("a", first, second)
			q.wantUsed(800)
			q.after(time.Second)
			if q.WaitsFor(t, third) != "key llm" || q.WaitsFor(t, cheap) != "key llm" {
				t.Error("a task that does not fit was woken")
			}
			q.wantStartable("a", 0)
			q.clock.Forward(t, time.Minute)
			q.wantStartable("a", 2)
			q.after(0)
			q.starts("a", third, cheap)
		},
		"the key opens when the next task fits": func(t *testing.T, q costEnv) {
			for range 3 {
				q.starts("a", q.add("a", 300))
				q.clock.Forward(t, 10*time.Second)
			}
			q.add("a", 700)
			q.starts("a")
			if at := explainScope(t, q.Env, "llm").OpensAt; at == nil || !at.Round(time.Second).Equal(Noon.Add(70*time.Second)) {
				t.Errorf("it opens at %v, want a minute after the second start", at)
			}
		},
		"retries and resumed tasks pay again": func(t *testing.T, q costEnv) {
			id := q.add("a", 300)
			q.Fail(t, q.Pool, q.starts("a", id)[0], gen.TaskStatusReady)
			q.after(10 * time.Second)
			q.do("snooze", fmt.Sprintf("'%s', %d, '0'", id, q.starts("a", id)[0].LeaseNumber))
			q.starts("a", id)
			q.wantUsed(900)
		},
		"a task that costs nothing waits while the rate is used up": func(_ *testing.T, q costEnv) {
			q.starts("a", q.add("a", 0))
			q.starts("a", q.add("a", 1000))
			q.add("a", 0)
			q.starts("a")
		},
		"starts that schema 26 stored count 1 each": func(t *testing.T, q costEnv) {
			Exec(t, q.Pool, `insert into pgqueue.resource_start (namespace, key, started_at, tasks, last_at)
				values ($1::text, 'llm', $2::timestamptz, 700, $2::timestamptz)`, q.NS, Noon)
			fits := q.add("a", 300)
			q.add("a", 2)
			q.starts("a", fits)
		},
		"large numbers need no more work": func(t *testing.T, q costEnv) {
			q.rate("llm", 1e9, time.Minute)
			Exec(t, q.Pool, `select pgqueue.enqueue('a', resource_keys => '{llm}', resource_costs => '{"llm": 400000000}', namespace => $1::text)
				from generate_series(1, 50)`, q.NS)
			q.ClaimMany(t, q.Pool, q.lease, 100)
			q.wantUsed(8e8)
			q.after(time.Minute)
			if woken := 48 - explainScope(t, q.Env, "llm").Waiting; woken < 2 || woken > 3 {
				t.Errorf("%d tasks were woken, want the 2 that fit and at most one more", woken)
			}
		},
	})
}

// The clock moves only when the workers are idle, and then to the time that wake_step asks for.
func TestS17_EightWorkers(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const rate, per = 5_000_000, time.Second
	const periods = 10
	costCases(t, map[string]func(*testing.T, costEnv){"random costs": func(t *testing.T, q costEnv) {
		q.rate("llm", rate, per)
		random := slow.Rand(t, 0)
		items := make([]map[string]any, 25*periods)
		for i := range items {
			items[i] = map[string]any{
				"task_name": "a", "queue": fmt.Sprint("q", i%2), "fairness_key": fmt.Sprint("tenant:", i%3),
				"resource_keys": []string{"llm"}, "resource_costs": map[string]int{"llm": 1 + random.IntN(rate/8)},
			}
		}
		q.Items(t, items)
		var workers [8]struct {
			db    gen.DB
			lease uuid.UUID
		}
		for i := range workers {
			workers[i].db, workers[i].lease = q.Session(t, "read committed"), q.Lease(t, time.Hour)
		}
		for elapsed := time.Duration(0); elapsed < time.Duration(periods)*per; {
			next := q.Sweep(t)
			RunCallers(len(workers), func(i int) {
				for w, busy := workers[i], true; busy; {
					tasks := q.ClaimMany(t, w.db, w.lease, 1+i%3, fmt.Sprint("q", i%2))
					for _, task := range tasks {
						q.Complete(t, w.db, task)
					}
					busy = len(tasks) > 0
				}
			})
			q.clock.Forward(t, next)
			elapsed += next
		}
		var peak, total int
		NoError(t, q.Pool.QueryRow(t.Context(), `select max(w.used), sum(w.cost) from (
			select t.cost, sum(t.cost) over (order by t.started_at range interval '0.999999 seconds' preceding) as used
			from (select started_at, (policy #> '{resource_costs,llm}')::integer as cost
				from pgqueue.task where namespace = $1::text and status = 'SUCCESSFUL') t) w`, q.NS).Scan(&peak, &total))
		used := float64(total) / float64(rate*periods)
		t.Logf("the fullest window has %d of %d, and the backlog used %.3f of the rate", peak, rate, used)
		if peak > rate || used < 0.9 {
			t.Error("want no window above the rate, and at least 0.9 of it used")
		}
	}})
}
