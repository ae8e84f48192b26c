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
		items[i] = map[string]any{"task_name": a.name, "queue": a.queue, "priority": a.priority}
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

func (r *progressRun) open(plan *progressWorkerPlan) {
	id, err := gen.OpenLease(r.t.Context(), r.db(), gen.OpenLeaseParams{
		Worker: plan.name, Length: &plan.lease, Queues: plan.queues, TaskNames: plan.names, Namespace: &r.e.NS,
	})
	r.must(err)
	w := &progressWorker{progressWorkerPlan: plan, id: id, expires: r.now + plan.lease}
	r.workers = append(r.workers, w)
	r.logf("%s starts", w.name)
	r.act(w, r.now, func() { r.work(w, false) })
	r.act(w, r.now+w.lease/3, func() { r.heartbeat(w) })
	if w.ends > 0 {
		r.act(w, w.ends, func() { r.end(w) })
	}
}

// act schedules an action of a worker. A worker does nothing while its claim is open, or after it has ended.
func (r *progressRun) act(w *progressWorker, at time.Duration, action func()) {
	r.at(at, func() {
		if r.slowWorker == w {
			r.act(w, r.slowUntil, action)
		} else if !w.gone {
			action()
		}
	})
}

func (r *progressRun) heartbeat(w *progressWorker) {
	_, err := gen.Heartbeat(r.t.Context(), r.db(), gen.HeartbeatParams{LeaseID: w.id, Namespace: &r.e.NS})
	r.must(err)
	w.expires = r.now + w.lease
	r.act(w, r.now+w.lease/3, func() { r.heartbeat(w) })
}

func (r *progressRun) end(w *progressWorker) {
	w.gone = true
	if w.vanishes {
		r.logf("%s vanishes with %d tasks", w.name, len(w.running))
		return
	}
	_, err := gen.Poll(r.t.Context(), r.db(), gen.PollParams{LeaseID: w.id, MaxTasks: Ptr(0), Namespace: &r.e.NS})
	r.must(err)
	released, err := gen.CloseLease(r.t.Context(), r.db(), gen.CloseLeaseParams{LeaseID: w.id, Namespace: &r.e.NS})
	r.must(err)
	if int(released) != len(w.running) {
		r.must(fmt.Errorf("close_lease released %d tasks of %s, want %d", released, w.name, len(w.running)))
	}
	r.release(w.running, true)
	w.running = nil
	r.logf("%s stops and hands back %d tasks", w.name, released)
}

// work is one round of a worker: it completes its finished tasks, polls, and decides when to do that again. That is after an outcome, after
// next_poll, and periodically while it has a free slot.
func (r *progressRun) work(w *progressWorker, routine bool) {
	if r.now < w.notUntil {
		r.act(w, w.notUntil, func() { r.work(w, routine) })
		return
	}
	r.complete(w)
	next := progressNever
	if wait := r.poll(w, routine); wait != nil {
		next = r.now + max(*wait, time.Millisecond)
		if r.slowWorker != nil { // next_poll can stay 0 until that claim commits
			next = max(next, r.now+progressTick)
		}
	}
	if len(w.running) < w.slots {
		next = min(next, r.now+w.interval)
	}
	outcome := progressNever
	for _, task := range w.running {
		outcome = min(outcome, max(task.finishes, r.now+w.pace))
	}
	r.act(w, min(next, outcome), func() { r.work(w, next < outcome) })
}

func (r *progressRun) complete(w *progressWorker) {
	p := gen.CompleteManyParams{Namespace: &r.e.NS}
	var finished []*progressTask
	w.running = slices.DeleteFunc(w.running, func(task *progressTask) bool {
		if task.finishes <= r.now {
			finished, p.TaskIDs, p.LeaseNumbers = append(finished, task), append(p.TaskIDs, task.id), append(p.LeaseNumbers, task.leaseNumber)
		}
		return task.finishes <= r.now
	})
	if len(finished) == 0 {
		return
	}
	refused, err := gen.CompleteMany(r.t.Context(), r.db(), p)
	r.must(err)
	if len(refused) > 0 {
		r.must(fmt.Errorf("%s could not complete %d of %d tasks", w.name, len(refused), len(finished)))
	}
	r.release(finished, false)
}

// poll polls for the free slots of w, checks the result, and returns next_poll.
func (r *progressRun) poll(w *progressWorker, routine bool) *time.Duration {
	r.calls++
	free := w.slots - len(w.running)
	var db gen.DB = r.db()
	var tx pgx.Tx
	if len(r.slowClaims) > 0 && r.slowWorker == nil && !w.vanishes {
		if r.slowConn == nil {
			r.slowConn = r.e.Session(r.t, ReadCommitted)
		}
		var err error
		tx, err = r.slowConn.Begin(r.t.Context())
		r.must(err)
		db = tx
	}
	rows, err := gen.Poll(r.t.Context(), db, gen.PollParams{
		LeaseID: w.id, MaxTasks: &free, WaitFor: Ptr(3 * w.interval), Routine: &routine, Namespace: &r.e.NS,
	})
	r.must(err)
	next := rows[len(rows)-1].NextPoll
	started := r.record(w, rows[:len(rows)-1], free, next)

	r.checkLimits(w.progressWorkerPlan, started)
	r.checkPriority(w.progressWorkerPlan, started)
	r.checkShares(w.progressWorkerPlan, started)
	again := next != nil && *next == 0
	if w.repeats++; !again || len(started) > 0 {
		w.repeats = 0
	}
	if w.repeats > progressMaxRepeats {
		again, next = false, nil
	}
	if len(started) < free && !again {
		r.checkProgress(w.progressWorkerPlan, free-len(started))
	}

	if tx != nil && slices.ContainsFunc(started, func(task *progressTask) bool { return task.keys != nil }) {
		r.keepOpen(w, tx, started)
	} else if tx != nil {
		r.must(tx.Commit(r.t.Context()))
	}
	return next
}

// record enters the tasks of a poll in the ledger and the log, and returns them.
func (r *progressRun) record(w *progressWorker, rows []gen.PollResult, free int, next *time.Duration) []*progressTask {
	var started []*progressTask
	counts := map[string]int{}
	for i, row := range rows {
		task := r.tasks[*row.ID]
		if task == nil || task.running || !w.canRun(task.progressKind) || i >= free {
			r.must(fmt.Errorf("%s, with %d free slots, must not get %s", w.name, free, Show(row)))
		}
		task.leaseNumber = *row.LeaseNumber
		started = append(started, task)
		counts[fmt.Sprintf("%s/%s/%d/%s%v", task.name, task.queue, task.priority, task.tenant, task.keys)]++
	}
	r.start(started)
	w.running, r.started = append(w.running, started...), r.started+len(started)
	text := fmt.Sprintf("%s polls for %d and gets %s", w.name, free, strings.TrimPrefix(fmt.Sprint(counts), "map"))
	if next != nil {
		text += fmt.Sprintf(", next_poll %v", *next)
	}
	for _, limit := range r.history.limits {
		if k := r.keys[limit.key]; k.reached {
			text += fmt.Sprintf("; %s is not free", k.key)
		}
	}
	r.logf("%s", text)
	return started
}

// keepOpen makes a poll a slow claim, by committing it later. Until then it may have locked any task that its worker can run, and their
// keys. Its peers lose a second (S23), which the simulation lets pass on the clock instead of in a lock wait.
func (r *progressRun) keepOpen(w *progressWorker, tx pgx.Tx, started []*progressTask) {
	r.slowWorker, r.slowUntil, r.slowClaims = w, r.now+r.slowClaims[0], r.slowClaims[1:]
	for _, task := range slices.Concat(started, r.pending) {
		if w.canRun(task.progressKind) {
			task.since = r.slowUntil
			for _, key := range task.keys {
				r.keys[key].locked = true
			}
		}
	}
	for _, peer := range r.workers {
		if peer.types() == w.types() && slices.Equal(slices.Sorted(slices.Values(peer.queues)), slices.Sorted(slices.Values(w.queues))) {
			peer.notUntil = r.now + time.Second
		}
	}
	r.forgetLags()
	r.logf("%s keeps that transaction open", w.name)
	r.at(r.slowUntil, func() {
		r.db()
		r.must(tx.Commit(r.t.Context()))
		r.slowWorker = nil
		for _, k := range r.keys {
			k.locked = false
		}
		r.forgetLags()
		r.logf("%s commits", w.name)
	})
}
