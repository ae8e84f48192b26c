package integration_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/internal/relay"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const (
	fleetSize     = 16
	fleetLease    = 30 * time.Second
	fleetBacklog  = 10 * fleetSize
	fleetSlowdown = 60 // A call then takes 1 to 2 seconds, most of it waiting for the other workers' calls.
)

// TestOverload, L44: the server of a busy fleet is slow for longer than a lease. The workers give it no more work than
// before, keep their leases, and go on with tasks and maintenance.
func TestOverload(t *testing.T) {
	slow.Long(t)
	needLanguages(t)
	programs := buildConformance(t)
	for _, name := range []string{"go", "python", "django", "node", "node url"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startFleet(t, programs, conformanceWorkers[name])
			f.workPast(t, f.now(t)) // Start-up has extra connections and calls.
			if n := f.core.setSlowdown(1).calls["open_lease"]; n != fleetSize {
				t.Fatalf("the relay has counted %d calls of open_lease for %d workers", n, fleetSize)
			}
			f.workPast(t, f.now(t).Add(fleetLease/6))

			fast, slowSince := f.core.setSlowdown(fleetSlowdown), f.now(t)
			f.workPast(t, slowSince)
			f.progresses(t)
			f.workPast(t, slowSince.Add(fleetLease))
			compareLoads(t, fast, f.core.setSlowdown(1))
			f.finish(t)
		})
	}
}

func compareLoads(t *testing.T, fast, slowed coreLoad) {
	t.Helper()
	t.Logf("fast for %.0f s: %d connections, calls %v", fast.length.Seconds(), fast.connections, fast.calls)
	t.Logf("slow for %.0f s: %d connections, calls %v", slowed.length.Seconds(), slowed.connections, slowed.calls)
	if slowed.connections > 2*fleetSize {
		t.Errorf("%d workers opened %d connections to the slow server, want at most 2 each", fleetSize, slowed.connections)
	}
	if n := slowed.calls["open_lease"]; n > 0 {
		t.Errorf("%d leases were replaced", n)
	}
	const noise = 1.25
	usual := float64(fast.calls["run_job"]) * slowed.length.Seconds() / fast.length.Seconds()
	if n := slowed.calls["run_job"]; n == 0 || float64(n) > noise*usual {
		t.Errorf("the slow server got %d calls of run_job, and a fast one gets %.0f in that time", n, usual)
	}
}

// fleet is a set of worker processes behind a sharedCore. The test's own statements bypass that.
type fleet struct {
	*conformanceEnv

	core     *sharedCore
	workers  []*Process
	random   *rand.Rand
	enqueued int
}

// fleetLeases leaves out the lease that conformanceEnv.orphan opens.
const fleetLeases = "pgqueue.lease where worker <> 'dead'"

func startFleet(t *testing.T, programs string, w conformanceWorker) *fleet {
	t.Helper()
	f := &fleet{
		conformanceEnv: newDedicatedEnv(t, programs, w), core: &sharedCore{stopped: t.Context().Done()},
		random: slow.Rand(t, 0),
	}
	f.core.setSlowdown(1)
	f.proxy = relay.Start(t, "tcp", fmt.Sprint("127.0.0.1:", f.pool.Config().ConnConfig.Port))
	f.proxy.Observe(relay.Observer{Connect: f.core.connect, Request: f.core.request})
	f.set("DATABASE_URL="+f.url("sslmode=disable"), "POLL_SECONDS=2", fmt.Sprint("LEASE_SECONDS=", fleetLease.Seconds()))
	for i := range fleetSize {
		p := f.example(t, f.command)
		t.Cleanup(func() {
			p.Wait(t) // The end of t.Context has killed it.
			logged := 0
			for line := range strings.Lines(p.Stderr.String()) {
				if t.Failed() && logged < 3 && !strings.Contains(line, `"INFO"`) {
					t.Logf("worker %d: %.300s", i, line)
					logged++
				}
			}
		})
		f.await(t, p, "open a lease", "(select count(*) from pgqueue.lease) l where count > $1", i)
		f.workers = append(f.workers, p)
	}
	return f
}

func (f *fleet) now(t *testing.T) time.Time {
	t.Helper()
	return Value[time.Time](t, f.pool, "select now()")
}

// workUntil keeps up a backlog of tasks of varied length until reached returns true.
func (f *fleet) workUntil(t *testing.T, what string, reached func() bool) {
	t.Helper()
	Eventually(t, func() bool {
		if f.enqueued-handlersStarted(f.workers...) < fleetBacklog {
			payloads := make([]string, fleetBacklog/2)
			for i := range payloads {
				f.enqueued++
				payloads[i] = fmt.Sprint(f.enqueued, 700+f.random.IntN(600))
			}
			Exec(t, f.pool, "select pgqueue.enqueue("+f.task("nap", "p")+") from unnest($1::text[]) p", payloads)
		}
		return reached()
	}, func() string {
		load := f.core.setSlowdown(1)
		return fmt.Sprintf("the fleet does not %s. In %.0f s: %d connections, calls %v",
			what, load.length.Seconds(), load.connections, load.calls)
	})
}

// workPast returns when every valid lease has been renewed after a time.
func (f *fleet) workPast(t *testing.T, at time.Time) {
	t.Helper()
	f.workUntil(t, "renew its leases", func() bool {
		return f.rows(t, fleetLeases+" and expires_at > now() and renewed_at <= $1", at) == 0
	})
}

// progresses waits until each worker has started further tasks, and maintenance has done work that is new.
func (f *fleet) progresses(t *testing.T) {
	t.Helper()
	f.orphan(t, "orphan", 2)
	Exec(t, f.pool, `select pgqueue.declare_schedule('tick', '{"task_name": "tick", "queue": "ticks"}', every => '1 s')`)
	goals := make([]int, fleetSize)
	for i, p := range f.workers {
		goals[i] = handlersStarted(p) + 3 // more than its slots
	}
	for i, p := range f.workers {
		f.workUntil(t, fmt.Sprint("start tasks in worker ", i), func() bool { return handlersStarted(p) >= goals[i] })
	}
	f.workUntil(t, "run a schedule", func() bool { return f.rows(t, "pgqueue.task where queue = 'ticks'") > 0 })
	f.workUntil(t, "reap a dead worker's task", func() bool {
		return f.rows(t, "pgqueue.task where queue = 'elsewhere' and status = 'READY'") > 0
	})
}

// finish waits for the backlog, and checks that every task has run once, under its worker's first lease.
func (f *fleet) finish(t *testing.T) {
	t.Helper()
	left := func() int { return f.enqueued - f.rows(t, "pgqueue.task where status = 'SUCCESSFUL'") }
	Eventually(t, func() bool { return left() == 0 }, func() string { return fmt.Sprint(left(), " tasks do not succeed") })
	all, valid := f.rows(t, fleetLeases), f.rows(t, fleetLeases+" and expires_at > now()")
	if all != fleetSize || valid != fleetSize {
		t.Errorf("%d workers have opened %d leases, of which %d are valid", fleetSize, all, valid)
	}
	again, retried := handlersStarted(f.workers...)-f.enqueued, f.rows(t, "pgqueue.task where attempt > 1")
	if again != 0 || retried != 0 {
		t.Errorf("%d handlers ran again, and %d tasks needed another attempt", again, retried)
	}
	CheckInvariants(t, f.pool)
}

// handlersStarted counts the calls of the handler nap.
func handlersStarted(workers ...*Process) (n int) {
	for _, p := range workers {
		n += strings.Count(p.Stdout.String(), "started ")
	}
	return n
}
