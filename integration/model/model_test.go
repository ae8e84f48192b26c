package model_test

import (
	"slices"
	"time"
)

// task is the model's record of a task. It outlives the task's deletion.
type task struct {
	id, name, queue, status, key                             string
	priority, attempt, maxAttempts, number, metadata, result int
	payload                                                  payload
	resources                                                []string
	timeout                                                  time.Duration
	created, finished                                        time.Time
	// The task is due between due and due + slack. The next comparison fixes the exact time.
	due   time.Time
	slack time.Duration

	fairnessKey                string
	lease                      string
	cancelled, deleted, joined bool
	suspect                    bool // it was reaped and has reported no outcome since (L18)
	batched                    bool // its last claim was that of a batch
	succeededLate              bool
	follows, supersededBy      *task
	usedSteps                  bool
	expiry                     expiry
	group
	checkpoint
	failures
	sequenced
}

func (t *task) pending() bool { return t != nil && !t.deleted && isPending(t.status) }

func (t *task) is(statuses ...string) bool { return !t.deleted && slices.Contains(statuses, t.status) }

// blocked reports whether the task waits for another task or for a seal.
func (t *task) blocked() bool { return t.follows != nil || t.unreleased || t.waitsTurn }

// scoped is an active or window key, which belongs to a task name (A9, W7).
type scoped struct{ name, key string }

func (t *task) activeKey() scoped { return scoped{t.name, t.key} }

type lease struct {
	length  time.Duration
	expires time.Time
	// batchLeaseNames are its task types if it runs plainType in batches, and otherwise nil.
	batchLeaseNames []string
}

// model is the reference implementation of docs/guarantees.md for calls that do not overlap. Where the guarantees allow
// several results, it checks that the database chose one of them and continues from that one.
type model struct {
	tasks     []*task
	byID      map[string]*task
	holders   map[scoped]*task
	windows   map[scoped]window
	leases    map[string]*lease
	paused    map[string]bool
	pauses    map[string]bool // of types and fairness keys, see pauseOf
	retention map[scoped]args // by task name and queue
	limits    limits
	turns     turns
	sequences sequences
	adopting  bool // adoptedType has its selector
	// unannounced holds the tasks that ended above READ COMMITTED or were deleted by hand since the last maintenance (G2).
	unannounced map[*task]bool

	onFailure map[string]args // the declarations, by task name
	newLinks  []failureLink   // of the failure tasks that the current call has enqueued

	reached counts
	// askHolder returns the database's choice among several tasks that may inherit a key.
	askHolder func(scoped) string
	step
}

// step is the model's state for the current call.
type step struct {
	now        time.Time
	seen       view // after the call
	strict     bool // above READ COMMITTED
	maintained bool // no effect may remain deferred
	ended      map[*task]bool
	decides    map[*task]bool // groups that this call has sealed or revived
}

func newModel(reached counts, askHolder func(scoped) string) *model {
	return &model{
		byID: map[string]*task{}, holders: map[scoped]*task{}, windows: map[scoped]window{}, leases: map[string]*lease{},
		paused: map[string]bool{}, retention: map[scoped]args{}, limits: newLimits(), reached: reached, askHolder: askHolder,
		unannounced: map[*task]bool{}, turns: newTurns(), pauses: map[string]bool{},
		onFailure: map[string]args{}, sequences: sequences{gaps: map[string]int{}},
	}
}

// apply advances the model by one call and checks the call's answer and task_view against it.
func (m *model) apply(c *call, level string, now time.Time, a answer, seen view) {
	m.step = step{now: now, seen: seen, strict: level != readCommitted, ended: map[*task]bool{}, decides: map[*task]bool{}}
	m.passKeys() // time has passed
	if codes := m.rejections(c); len(codes) > 0 || a.code != "" {
		if !slices.Contains(codes, a.code) {
			differ("error of "+c.function, "got %q %s, want %q", a.code, a.message, codes)
		}
		m.reached.add("rejected call")
	} else {
		expired := m.expired(c)
		m.perform(c, a)
		m.propagate()
		m.wakeParents(c)
		m.passTurns()
		m.prune(c, expired)
		if m.maintained {
			clear(m.unannounced)
		}
	}
	m.compare()
}

// rejections returns the SQLSTATEs of which the call must raise one.
func (m *model) rejections(c *call) []string {
	valid := true
	switch c.function {
	case "retry", "discard", "cancel", "reschedule":
		t := m.byID[arg[string](c.args, "task_id")]
		if t.deleted {
			return []string{"PQ008"}
		}
		valid = (t.is(operatorStatuses[c.function]...) || t.halts && c.function == "discard") && m.expiryAllows(c, t)
		valid = valid && (c.function != "retry" || !t.heldByFailureTask(arg[bool](c.args, "ignore_failure_task")))
	case "save_step", "save_step_error", "delete_step_errors", "sleep", "await_signal", "await_any_signal", "spawn_children", "await_children":
		return m.stepRejections(c)
	case "delete_signal", "replace_signal", "delete_step":
		return m.repairRejections(c)
	case "seal_group":
		valid = m.byID[arg[string](c.args, "group_id")].joinable()
	case "claim":
		l := m.leases[arg[string](c.args, "lease_id")]
		valid = l != nil && l.expires.After(m.now)
	case "adopt_pending":
		if !m.adopting {
			return []string{"22023"}
		}
	default:
		if c.enqueues() {
			return m.enqueueRejections(c)
		}
	}
	if !valid {
		return []string{"PQ009"}
	}
	return nil
}

func (m *model) perform(c *call, a answer) {
	switch c.function {
	case "retry", "discard", "cancel", "reschedule", deleteByHand:
		m.operate(c, a)
	case "open_lease", "renew_lease", "close_lease":
		m.changeLease(c, a)
	case "claim":
		m.claim(c.args, decode[row](a))
	case "seal_group":
		m.seal(m.byID[arg[string](c.args, "group_id")], arg[bool](c.args, "needs_success"))
	case "save_step", "sleep", "await_signal", "await_any_signal", "await_children":
		m.reachStep(c, a)
	case "save_step_error":
		m.saveStepError(c, a)
	case "delete_step_errors":
		m.deleteStepErrors(c, a)
	case "spawn_children":
		m.spawn(c, decode[receipt](a))
	case "send_signal":
		m.sendSignal(c, a)
	case "reap_lost":
		m.reap()
	case "maintain":
		m.reap()
		m.discardExpired()
		m.maintained = true
	case "wake_step":
		m.discardExpired()
		m.maintained = c.args.has("max_steps")
	case "pause_queue", "resume_queue":
		m.paused[arg[string](c.args, "queue")] = c.function == "pause_queue"
	case "pause_tasks", "resume_tasks", "change_tasks", "time_out_signals", "delete_signal", "replace_signal", "delete_step":
		m.repair(c, a)
	case "forget_window":
		delete(m.windows, scoped{arg[string](c.args, "task_name"), arg[string](c.args, "window_key")})
	case "declare_task":
		m.adopting = m.adopting || c.args["task_name"] == adoptedType
		m.declareOnFailure(c.args)
		m.sequences.declared = m.sequences.declared || c.args.has("sequence_key")
	case "adopt_pending":
		m.adopt()
	case "declare_scope", "close_scope":
		m.limits.change(c, m.now)
	case "set_fairness_weight":
		m.turns.setWeight(c.args)
	case "set_retention":
		m.retention[scoped{arg[string](c.args, "task_name"), arg[string](c.args, "queue")}] = c.args
	case "prune", "prune_step", "release_stale":
	default:
		if c.enqueues() {
			m.enqueue(c, decode[receipt](a))
		} else {
			m.report(c, a)
		}
	}
}

// compare checks every row of task_view.
func (m *model) compare() {
	for id := range m.seen {
		if t := m.byID[id]; t == nil || t.deleted {
			differ("unexpected task", "%s", id)
		}
	}
	for _, t := range m.tasks {
		if t.deleted {
			continue
		}
		r := m.seen[t.id]
		if status := m.seen.status(t.id); status != t.status {
			differ("status "+status+" instead of "+t.status, "%s", t.id)
		}
		same("payload", t.id, r.Payload, t.payload)
		same("queue", t.id, r.Queue, t.queue)
		same("priority", t.id, r.Priority, t.priority)
		same("metadata", t.id, r.Metadata, t.metadata)
		same("timeout", t.id, time.Duration(r.TimeoutMs)*time.Millisecond, t.timeout)
		same("attempts left", t.id, r.MaxAttempts-r.Attempt, t.maxAttempts-t.attempt)
		same("result", t.id, r.Result, t.result)
		same("resource keys", t.id, text(slices.Sorted(slices.Values(r.ResourceKeys))), text(t.resources))
		if t.status == ready && !t.expiredBy(m.now) && (r.RunAfter.Before(t.due) || r.RunAfter.After(t.due.Add(t.slack))) {
			differ("start time", "%s: got %s, want %s (+%s)", t.id, text(r.RunAfter), text(t.due), t.slack)
		}
		t.due, t.slack, t.attempt, t.maxAttempts = r.RunAfter, 0, r.Attempt, r.MaxAttempts
		t.finished, t.suspended = r.FinishedAt, t.suspended && t.status == ready
		m.compareWaits(t, r)
		m.compareExpiry(t, r)
		m.comparePause(t, r)
	}
}

func (m *model) compareWaits(t *task, r *row) {
	if key := r.reason("key"); key != "" && (t.status != ready || !slices.Contains(t.resources, key)) {
		differ("S3 only a READY task waits for its resource key", "%s is %s and waits for %s", t.id, t.status, key)
	}
	if t.status == ready || t.blames != nil {
		same("G7 member named", t.id, r.reason("member"), idOf(t.blames))
	}
	if t.status == ready {
		same("Z1 wait for the sequence", t.id, r.reason("sequence"), t.sequenceReason())
		same("F3 task followed", t.id, r.reason("task"), idOf(t.follows))
		if t.blames == nil {
			same("G3 F7 wait for the group", t.id, r.reason("group"), t.groupReason())
		}
	}
}

func idOf(t *task) string {
	if t == nil {
		return ""
	}
	return t.id
}
