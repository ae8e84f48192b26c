package worker_test

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Each release of the shop is rolled out, rolled back and rolled out again, while replicas of both releases restart in random order.
func TestD12_Rollout(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := NewClockEnv(t)
	first, last := slow.Size(prepared, original), slow.Size(switched, cleaned)
	r := &rollout{
		e: e, clock: clock, random: slow.Rand(t, 0), now: time.Now().Truncate(time.Minute), inForce: first,
	}
	clock.Stop(t, r.now)
	for range 3 {
		r.replicas = append(r.replicas, r.start(t, first))
	}
	for release := first + 1; release <= last; release++ {
		r.roll(t, release)
		r.roll(t, release-1)
		r.during(t, release-1, -1, func() { NoError(t, e.Client(t).WithdrawRelease(t.Context(), int64(release))) })
		r.restart(t, 0, release-1)
		r.drain(t)
		r.during(t, release, -1, func() { NoError(t, e.Client(t).ReinstateRelease(t.Context(), int64(release))) })
		r.roll(t, release)
		r.drain(t)
	}
	if ticks := Value[int](t, e.Pool, "select count(*) from pgqueue.task where namespace = $1::text and name = 'report'", e.NS); ticks != r.minutes {
		t.Errorf("%d reports in %d minutes", ticks, r.minutes)
	}
	const repeated = "select count(*) - count(distinct payload) from pgqueue.task where namespace = $1::text and name in ('old name', 'new name')"
	if n := Value[int](t, e.Pool, repeated, e.NS); n > 0 {
		t.Errorf("%d orders were created under both names", n)
	}
	t.Logf("%d steps, %d tasks", r.minutes, e.Tasks(t))
	CheckInvariants(t, e.Pool)
}

type shopReplica struct {
	shop

	client *pgqueue.Client
	stop   func()
}

type rollout struct {
	e        *Env
	clock    Clock
	random   *rand.Rand
	replicas []shopReplica
	now      time.Time
	minutes  int
	inForce  int // the release whose declarations should be stored
	orders   atomic.Int64
}

func (r *rollout) start(t *testing.T, release int) shopReplica {
	t.Helper()
	s := newShop(release)
	c, _ := releaseClient(t, r.e, int64(release))
	NoError(t, s.declare(t.Context(), c))
	w := s.worker(c)
	stop := StartWorker(t, w)
	Eventually(t, func() bool { return w.Health().Healthy }, func() string { return Show(w.Health()) })
	return shopReplica{s, c, stop}
}

// roll replaces the replicas in random order. In between, one that has not been replaced restarts, and sometimes another.
func (r *rollout) roll(t *testing.T, release int) {
	t.Helper()
	order := r.random.Perm(len(r.replicas))
	for n, i := range order {
		r.restart(t, i, release)
		crashed := r.random.IntN(len(order))
		if n == 0 {
			crashed = order[1]
		} else if r.random.IntN(2) == 0 {
			continue
		}
		r.restart(t, crashed, r.replicas[crashed].release)
	}
}

func (r *rollout) restart(t *testing.T, i, release int) {
	t.Helper()
	r.during(t, max(r.inForce, release), i, func() {
		r.replicas[i].stop()
		r.replicas[i] = r.start(t, release)
	})
}

// during runs step while a tick is due and all replicas but the one that is down enqueue. inForce is the release that the step leaves in
// force.
func (r *rollout) during(t *testing.T, inForce, down int, step func()) {
	t.Helper()
	r.now, r.minutes = r.now.Add(time.Minute), r.minutes+1
	r.clock.Stop(t, r.now)
	var producers sync.WaitGroup
	var done atomic.Bool
	for i, replica := range r.replicas {
		if i != down {
			producers.Go(func() { r.produce(t, replica, &done) })
		}
	}
	func() {
		defer producers.Wait()
		defer done.Store(true)
		step()
	}()
	// A schedule that the step begins or ends may or may not have this tick.
	want, stable := []string{scheduledType(inForce), "report"}, scheduledType(inForce) == scheduledType(r.inForce)
	slices.Sort(want)
	r.inForce = inForce
	Eventually(t, func() bool {
		r.e.RunSchedules(t, r.e.Pool)
		return Value[bool](t, r.e.Pool, "select min(next_at) > $2::timestamptz from pgqueue.list_schedules(namespace => $1::text)", r.e.NS, r.now)
	}, func() string { return "a schedule stays due" })
	got := Value[[]string](t, r.e.Pool, `select array_agg(name::text order by name) from pgqueue.task_view
		where namespace = $1::text and payload -> 'n' = '0' and scheduled_at = $2::timestamptz`, r.e.NS, r.now)
	if stable && !slices.Equal(got, want) || !slices.Contains(got, "report") {
		t.Fatalf("minute %d has the ticks %v, want %v", r.minutes, got, want)
	}
}

// produce enqueues orders until done is set, and then one more.
func (r *rollout) produce(t *testing.T, replica shopReplica, done *atomic.Bool) {
	for last := false; !last; {
		last = done.Load()
		for _, request := range replica.requests(int(r.orders.Add(1))) {
			if _, err := replica.client.Enqueue(t.Context(), request); err != nil {
				t.Errorf("release %d cannot enqueue %s: %v", replica.release, request.TaskName, err)
				return
			}
		}
	}
}

func (r *rollout) drain(t *testing.T) {
	t.Helper()
	var left string
	Eventually(t, func() bool {
		left = Value[string](t, r.e.Pool, `select coalesce(string_agg(distinct concat_ws(' ', status, name, 'in', queue), ', '), '')
			from pgqueue.task_view where namespace = $1::text and status <> 'SUCCESSFUL'`, r.e.NS)
		return left == ""
	}, func() string { return "tasks are stranded: " + left })
}
