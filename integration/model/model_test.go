package model_test

import (
	"maps"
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
	// The task becomes due at some time between due and due + slack. After each call, model.compare sets due to the exact time from
	// task_view and resets slack.
	due   time.Time
	slack time.Duration

	fairnessKey                string
	lease                      string
	cancelled, deleted, joined bool
	suspect                    bool // the task was reclaimed from an expired lease and has had no outcome since (L18)
	batched                    bool // the task was last claimed as part of a batch
	succeededLate              bool
	follows, supersededBy      *task
	latest                     bool // its payload is from a LATEST request
	usedSteps                  bool
	expiry                     expiry
	group
	checkpoint
	failures
	sequenced
}

func (t *task) pending() bool { return t != nil && !t.deleted && isPending(t.status) }

func (t *task) is(statuses ...string) bool { return !t.deleted && slices.Contains(statuses, t.status) }

// blocked reports whether t waits for an earlier task with its active key, for its group, or for its turn in a sequence.
func (t *task) blocked() bool { return t.follows != nil || t.unreleased || t.waitsTurn }

// scoped is an active key or window key together with its task name. Keys of different task names are independent (A9, W7).
type scoped struct{ name, key string }

func (t *task) activeKey() scoped { return scoped{t.name, t.key} }

type lease struct {
	length  time.Duration
	expires time.Time
	// batchLeaseNames lists all of the lease's task types if the lease has a batch handler for plainType. Otherwise it is nil.
	batchLeaseNames []string
}

// model is the reference implementation of docs/reference/guarantees.md for calls that do not overlap. Where the guarantees allow
// several results, it checks that the database chose one of them and continues from that one.
type model struct {
	tasks     []*task
	byID      map[string]*task
	holders   map[scoped]*task
	windows   map[scoped]window
	leases    map[string]*lease
	paused    map[string]bool
	pauses    map[string]bool // the paused task types and fairness keys; see pauseOf for the map key
	retention map[scoped]args // the arguments of set_retention, by task name and queue
	limits    limits
	turns     turns
	sequences sequences
	adopting  bool // whether an active key has been declared for adoptedType
	// unpropagated holds the tasks that, since the last maintenance, have ended above READ COMMITTED or been deleted with a plain DELETE.
	// The groups that wait for these tasks may not be updated until maintenance runs (G2).
	unpropagated map[*task]bool

	onFailure map[string]args // the declare_task arguments that set on_failure, by task name
	newLinks  []failureLink   // the failure tasks that the current call has enqueued

	reached counts
	// askHolder returns the ID of the task that holds an active key in the database. The model uses it when the key could have passed to
	// any of several tasks.
	askHolder func(scoped) string
	callState
}

// callState is the model's state for the current call.
type callState struct {
	now        time.Time
	seen       view // the rows of task_view after the call
	strict     bool // the call runs at REPEATABLE READ or SERIALIZABLE
	maintained bool // the call runs maintenance, so it must complete all deferred work
	ended      map[*task]bool
	// the tasks whose group this call has sealed, and the discarded tasks that it has revived because a member succeeded late; see
	// mustDecide
	decides map[*task]bool
}

func newModel(reached counts, askHolder func(scoped) string) *model {
	return &model{
		byID: map[string]*task{}, holders: map[scoped]*task{}, windows: map[scoped]window{}, leases: map[string]*lease{},
		paused: map[string]bool{}, retention: map[scoped]args{}, limits: newLimits(), reached: reached, askHolder: askHolder,
		unpropagated: map[*task]bool{}, turns: newTurns(), pauses: map[string]bool{},
		onFailure: map[string]args{}, sequences: sequences{gaps: map[string]int{}},
	}
}

// apply advances the model by one call. It checks the call's result a, and the rows of task_view in seen, against the model.
func (m *model) apply(c *call, level string, now time.Time, a response, seen view) {
	m.callState = callState{now: now, seen: seen, strict: level != readCommitted, ended: map[*task]bool{}, decides: map[*task]bool{}}
	m.passKeys() // a key's holder may have expired since the last call
	codes := m.rejections(c)
	if len(codes) == 0 && a.code != "" && m.awaitClosesCycle(c) {
		codes = []string{"22023"}
		m.reached.add("await_children would close a cycle")
	}
	if len(codes) > 0 || a.code != "" {
		if !slices.Contains(codes, a.code) {
			differ("error of "+c.function, "got %q %s, want %q", a.code, a.message, codes)
		}
		m.reached.add("rejected call")
	} else {
		prunable := m.prunable(c)
		m.perform(c, a)
		m.propagate()
		m.wakeParents(c)
		m.passTurns()
		m.prune(c, prunable)
		if m.maintained {
			clear(m.unpropagated)
		}
	}
	m.compare()
}

// rejections returns the SQLSTATEs with which c may fail. If there are any, c must fail with one of them; otherwise it must succeed.
func (m *model) rejections(c *call) []string {
	valid := true
	switch c.function {
	case "retry", "discard", "cancel", "reschedule":
		t := m.byID[arg[string](c.args, "task_id")]
		if t.deleted {
			return []string{"PQ008"}
		}
		valid = (t.is(operatorStatuses[c.function]...) || t.halts && c.function == "discard") && m.expiryAllows(c, t)
		valid = valid && (c.function != "retry" || !t.blockedByFailureTask(arg[bool](c.args, "ignore_failure_task")))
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

func (m *model) perform(c *call, a response) {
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
		target := scoped{arg[string](c.args, "task_name"), arg[string](c.args, "queue")}
		m.retention[target] = redeclared(m.retention[target], c.args, "retention", "failed_retention")
	case "prune", "prune_step", "release_stale":
	default:
		if c.enqueues() {
			m.enqueue(c, decode[receipt](a))
		} else {
			m.report(c, a)
		}
	}
}

// compare checks that the rows of task_view, as read after the call, match the model's tasks.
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

// redeclared returns the arguments that are in effect after a declaration with the given settings (D10).
func redeclared(stored, passed args, settings ...string) args {
	removed := arg[[]string](passed, "known_settings")
	if removed == nil && !slices.ContainsFunc(settings, passed.has) {
		removed = settings
	}
	result := args{}
	maps.Copy(result, stored)
	for _, name := range removed {
		delete(result, name)
	}
	maps.Copy(result, passed)
	return result
}
