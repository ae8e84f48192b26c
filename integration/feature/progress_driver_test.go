package feature_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// This file runs a history of the progress model as a discrete-event simulation, on the database's stopped clock. It calls only public
// functions.

const (
	progressNever = time.Duration(math.MaxInt64)
	// progressTick is how often the ledger observes the keys while nothing happens.
	progressTick = 50 * time.Millisecond
	// progressMaxCalls bounds the real time of a history, which fails after this many polls and maintenance steps. Most need 200.
	progressMaxCalls = 3000
	// progressMaxRepeats is how many polls in a row may start nothing and return a next_poll of 0. The next must make progress.
	progressMaxRepeats = 300
)

// progressRun is a running simulation.
type progressRun struct {
	progressChecker
	t       *testing.T
	e       *Env
	history *progressHistory
	rng     *rand.Rand
	conn    *pgx.Conn
	clock   Clock
	clockAt time.Duration // the database's time, which follows now when a call needs it
	events  []progressEvent
	workers []*progressWorker

	slowClaims []time.Duration // the lengths of the slow claims that are yet to begin
	slowConn   *pgx.Conn
	slowWorker *progressWorker // whose claim is open
	slowUntil  time.Duration

	calls, started int
	log            []string
	reported       map[string]bool
}

type progressEvent struct {
	at  time.Duration
	run func()
}

type progressWorker struct {
	*progressWorkerPlan
	id       uuid.UUID
	running  []*progressTask
	gone     bool
	expires  time.Duration
	notUntil time.Duration // it waits for a peer's slow claim until then
	repeats  int
	usage    progressUsage
}

func newProgressRun(t *testing.T, history *progressHistory, rng *rand.Rand) *progressRun {
	t.Helper()
	e, clock := NewClockEnv(t)
	r := &progressRun{t: t, e: e, clock: clock, history: history, rng: rng, conn: e.Session(t, ReadCommitted), reported: map[string]bool{}}
	r.progressChecker = progressChecker{
		progressLedger: &progressLedger{tasks: map[uuid.UUID]*progressTask{}, keys: map[string]*progressKey{}, workers: history.workers},
		weights:        history.weights, rotations: map[progressRotationID]*progressRotation{}, applied: map[string]int{}, report: r.violated,
	}
	return r
}

// run plays the history to its end.
func (r *progressRun) run() {
	Exec(r.t, r.conn, "select setseed($1)", r.rng.Float64())
	for tenant, weight := range r.history.weights {
		r.must(gen.SetFairnessWeight(r.t.Context(), r.conn, gen.SetFairnessWeightParams{Key: tenant, Weight: &weight, Namespace: &r.e.NS}))
	}
	for _, limit := range r.history.limits {
		r.keys[limit.key] = &progressKey{}
		r.declare(limit)
	}
	for _, incident := range r.history.incidents {
		r.at(incident.at, func() { r.begin(incident) })
	}
	for i := range r.history.arrivals {
		r.at(r.history.arrivals[i].at, func() { r.enqueue(&r.history.arrivals[i]) })
	}
	for i := range r.history.workers {
		r.at(r.history.workers[i].starts, func() { r.open(&r.history.workers[i]) })
	}
	r.at(0, r.maintain)
	r.at(time.Second, r.reap)
	for r.events[0].at <= r.history.length || r.slowWorker != nil {
		if r.calls > progressMaxCalls {
			r.must(fmt.Errorf("polls or maintenance spin: %d calls", r.calls))
		}
		event := r.events[0]
		r.events = r.events[1:]
		for r.now < event.at {
			r.now = min(r.now+progressTick, event.at)
			r.observe()
		}
		event.run()
		r.observe()
	}
}

// at schedules an event, after those that are already scheduled for that time.
func (r *progressRun) at(at time.Duration, run func()) {
	i := slices.IndexFunc(r.events, func(e progressEvent) bool { return e.at > at })
	if i < 0 {
		i = len(r.events)
	}
	r.events = slices.Insert(r.events, i, progressEvent{at, run})
}

// db brings the database's clock up to date, and returns the session for a call.
func (r *progressRun) db() *pgx.Conn {
	if r.now > r.clockAt {
		r.clock.Forward(r.t, r.now-r.clockAt)
		r.clockAt = r.now
	}
	return r.conn
}

func (r *progressRun) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("at %v: %v\n%s", r.now, err, r.recent())
	}
}

func (r *progressRun) logf(format string, args ...any) {
	r.log = append(r.log, fmt.Sprintf("  %7.3f  ", r.now.Seconds())+fmt.Sprintf(format, args...))
}

// recent returns the last events.
func (r *progressRun) recent() string {
	return strings.Join(r.log[max(len(r.log)-80, 0):], "\n")
}

// violated reports the first violation of each property. The history continues, to show which others it violates.
func (r *progressRun) violated(property, message string) {
	if !r.reported[property] {
		r.reported[property] = true
		r.t.Errorf("%s violated at %v: %s\nlast events:\n%s", property, r.now, message, r.recent())
	}
}

func (r *progressRun) declare(limit progressLimit) {
	p := gen.DeclareScopeParams{Key: limit.key, Capacity: &limit.capacity, Namespace: &r.e.NS}
	if limit.rate > 0 {
		p.Rate, p.Per = &limit.rate, &limit.per
	}
	r.must(gen.DeclareScope(r.t.Context(), r.db(), p))
	r.keys[limit.key].progressLimit, r.keys[limit.key].declared = limit, r.now
	r.logf("declared %v", limit)
}

// begin starts an incident. It waits for an open slow claim, whose locks would otherwise stop the simulation.
func (r *progressRun) begin(incident progressIncident) {
	switch {
	case r.slowWorker != nil:
		r.at(r.slowUntil, func() { r.begin(incident) })
	case incident.what == progressNewLimit:
		r.declare(incident.limit)
	case incident.what == progressSlowClaim:
		r.slowClaims = append(r.slowClaims, incident.lasts)
	default:
		k := r.keys[incident.limit.key]
		r.must(gen.CloseScope(r.t.Context(), r.db(), gen.CloseScopeParams{Key: k.key, Delay: &incident.lasts, Namespace: &r.e.NS}))
		k.closedUntil = max(k.closedUntil, r.now+incident.lasts)
		r.logf("closed %s until %v", k.key, k.closedUntil)
	}
}

func (r *progressRun) enqueue(a *progressArrival) {
	tasks, items := make([]*progressTask, a.count), make([]map[string]any, a.count)
	costs := map[string]int{}
	for _, key := range a.keys {
		if r.keys[key].rate > 0 && a.cost > 1 {
			costs[key] = a.cost
		}
	}
	for i := range tasks {
		tasks[i] = &progressTask{
			progressKind: &a.progressKind, tenant: a.tenants[i*len(a.tenants)/a.count], enqueued: r.now, since: r.now,
			duration: (a.runs/2 + time.Duration(r.rng.Int64N(int64(a.runs)))).Truncate(time.Millisecond),
		}
		name := progressType(a.name, i/max(a.inARow, 1)%max(a.types, 1))
		items[i] = map[string]any{"task_name": name, "queue": a.queue, "priority": a.priority}
		if a.keys != nil {
			items[i]["resource_keys"] = a.keys
		}
		if len(costs) > 0 {
			items[i]["resource_costs"] = costs
		}
		if tasks[i].tenant != "" {
			items[i]["fairness_key"] = tasks[i].tenant
		}
	}
	receipts, err := gen.EnqueueMany(r.t.Context(), r.db(), gen.EnqueueManyParams{Items: json.RawMessage(Show(items)), Namespace: &r.e.NS})
	r.must(err)
	for i, task := range tasks {
		task.id = *receipts[i].TaskID
		r.tasks[task.id] = task
	}
	r.pending = append(r.pending, tasks...)
	r.logf("enqueued %d of %v, tenants %q", a.count, a.progressKind, a.tenants)
}

// maintain calls wake_step as a worker does: again after the interval that it returns.
func (r *progressRun) maintain() {
	r.calls++
	wait, err := gen.WakeStep(r.t.Context(), r.db(), gen.WakeStepParams{Namespace: &r.e.NS})
	r.must(err)
	r.logf("wake_step returned %v", wait)
	r.at(r.now+max(wait, time.Millisecond), r.maintain)
}

// reap reclaims the tasks of the vanished workers whose leases have expired.
func (r *progressRun) reap() {
	reaped, err := gen.ReapLost(r.t.Context(), r.db(), gen.ReapLostParams{Namespace: &r.e.NS})
	r.must(err)
	var lost []*progressTask
	for _, w := range r.workers {
		if w.gone && w.expires <= r.now {
			lost, w.running = append(lost, w.running...), nil
		}
	}
	if int(reaped.Requeued) != len(lost) {
		r.must(fmt.Errorf("reap_lost returned %s, want %d requeued tasks", Show(reaped), len(lost)))
	}
	if len(lost) > 0 {
		for _, task := range lost {
			task.crashed = true
		}
		r.release(lost, true)
		r.logf("reclaimed %d tasks", len(lost))
	}
	r.at(r.now+2*time.Second, r.reap)
}
