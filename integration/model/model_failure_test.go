package model_test

import (
	"slices"
	"time"
)

// A failure task is a task that the database enqueues when another task fails (on_failure in declare_task). When a plainType task fails,
// its failure task has type undoType. When an undoType task fails, its failure task has type alertType.
const (
	undoType     = "undo"
	alertType    = "alert"
	undoAttempts = 2
)

// failures holds the fields of a task that concern failure tasks and retry backoff (guarantees H1 to H6 and F8 in docs/reference/guarantees.md).
type failures struct {
	failureTask *task
	// cause is set only on a failure task. It holds the ID and final status of the task that failed.
	cause    *failureCause
	outdated bool
	revived  bool
	hasRun   bool // since the task was created, or since its failure task succeeded

	earlierFailures int
	// Because of jitter, the delay after the last failure ends at some time between backoff and backoff + backoffSlack. backoff is zero if
	// the last attempt did not fail.
	backoff      time.Time
	backoffSlack time.Duration
}

type failureCause struct {
	ID     string `json:"failed_task_id"`
	Status string
}

type failureLink struct {
	ID       string `json:"task_id"`
	FailedID string `json:"failed_task_id"`
	Outdated bool
}

func (m *model) declareOnFailure(a args) {
	if a.has("on_failure") {
		m.onFailure[arg[string](a, "task_name")] = a
	}
}

// enqueueFailureTask creates the failure task for t, which has just settled, if the on_failure declaration of t's type requires one (H1).
func (m *model) enqueueFailureTask(t *task) {
	rule := m.onFailure[t.name]
	name := arg[string](rule, "on_failure")
	onDiscard := t.hasRun || arg[bool](rule, "on_failure_discarded")
	if name == "" || t.status == successful || t.supersededBy != nil || t.outdated || t.status == discarded && !onDiscard {
		return
	}
	i := slices.IndexFunc(m.newLinks, func(l failureLink) bool { return l.FailedID == t.id && m.byID[l.ID] == nil })
	if i < 0 {
		differ("H1 no failure task", "%s is %s", t.id, t.status)
	}
	t.failureTask = m.create(args{
		"task_name": name, "payload": t.payload, "metadata": t.metadata, "max_attempts": undoAttempts, "fairness_key": t.fairnessKey,
	}, m.newLinks[i].ID)
	t.failureTask.cause = &failureCause{t.id, t.status}
	if t.status == lost {
		t.number = -1 // H5: match no lease number, so that a late outcome is rejected
	}
	m.reached.add("failure task after " + t.status)
	m.reached.when(t.cause != nil, "failure task of a failure task")
}

// blockedByFailureTask reports whether a retry of t must be rejected (H4). That is the case if t's failure task has started or ended, or if
// t is itself a failure task whose original task has since been retried. The check is also applied recursively to t's failure task.
//
// evenStarted corresponds to retry's argument ignore_failure_task. If it is true, a failure task that has started prevents the retry only
// while it is RUNNING.
func (t *task) blockedByFailureTask(evenStarted bool) bool {
	f := t.failureTask
	if t.outdated || f == nil {
		return t.outdated
	}
	untouched := f.is(ready) && f.number == 0 && !f.revived
	return f.is(running) || !untouched && !evenStarted || !f.deleted && f.blockedByFailureTask(evenStarted)
}

// withdrawFailureTask is called when the settled task t becomes READY again. It marks t's failure task as outdated, and discards that task
// if it is READY (H4).
func (m *model) withdrawFailureTask(t *task) {
	t.revived = true
	if f := t.failureTask; f != nil {
		t.failureTask, f.outdated = nil, true
		if f.deleted || f.status == successful {
			t.hasRun = false
		}
		if !f.deleted {
			m.withdrawFailureTask(f)
		}
		m.reached.when(f.number != 0, "retry after the failure task started")
		if f.is(ready) {
			m.end(f, discarded)
			m.reached.add("failure task withdrawn")
		}
	}
}

// backOff records the delay after a failed attempt (L4, F8).
func (m *model) backOff(t *task, item args) {
	delay := min(5*time.Second<<min(t.earlierFailures+t.attempt-1, 10), time.Hour)
	t.backoff, t.backoffSlack = m.now.Add(delay*9/10), delay/5
	if item.has("retry_after") {
		t.backoff, t.backoffSlack = m.now.Add(arg[time.Duration](item, "retry_after")), 0
	}
}

// inheritBackoff is called when t stops waiting for ahead, the previous task with its active key. If ahead is FAILED or LOST, or was
// superseded after an attempt, t takes over its failure count and backoff (F8). Nothing is inherited if the current call is the SQL
// function maintain and has already pruned ahead.
func (m *model) inheritBackoff(t, ahead *task) {
	known := m.ended[ahead] || m.seen[ahead.id] != nil
	if n := ahead.earlierFailures + ahead.attempt; known && n > 0 && (ahead.supersededBy != nil || ahead.is(failed, lost)) {
		t.earlierFailures, t.backoff, t.backoffSlack = n, ahead.backoff, ahead.backoffSlack
		t.postpone(t.backoff, t.backoff.Add(t.backoffSlack))
		m.reached.when(t.backoff.After(m.now), "follower backs off")
	}
}

// postpone delays t's due time to some time between earliest and latest. It never moves the due time earlier.
func (t *task) postpone(earliest, latest time.Time) {
	latest = slices.MaxFunc([]time.Time{t.due.Add(t.slack), latest}, time.Time.Compare)
	t.due = slices.MaxFunc([]time.Time{t.due, earliest}, time.Time.Compare)
	t.slack = latest.Sub(t.due)
}

// remainingBackoff returns when t's backoff ends, or t's current due time if that is earlier. A LATEST request that replaces t must not
// make t due before this time. Because of jitter, the time is known only as a range.
func (t *task) remainingBackoff() (earliest, latest time.Time) {
	return slices.MinFunc([]time.Time{t.backoff, t.due}, time.Time.Compare),
		slices.MinFunc([]time.Time{t.backoff.Add(t.backoffSlack), t.due.Add(t.slack)}, time.Time.Compare)
}

// useFailureTasks either changes the on_failure declaration of plainType, or retries with ignore_failure_task a task for which an ordinary
// retry would be rejected.
func (s *sequential) useFailureTasks(level string) {
	id, ok := s.task(func(r *row) bool { return s.model.byID[r.ID].blockedByFailureTask(false) })
	if s.chance(50) && ok {
		s.doAt(level, newCall("retry", args{"task_id": id, "ignore_failure_task": true}))
		return
	}
	if len(s.model.onFailure) == 0 {
		s.do(newCall("declare_task", args{"task_name": alertType, "max_attempts": undoAttempts}))
		s.do(newCall("declare_task", args{
			"task_name": undoType, "max_attempts": undoAttempts, "on_failure": alertType, "on_failure_discarded": s.chance(50),
		}))
	}
	declaration := args{"task_name": plainType, "on_failure": undoType, "on_failure_discarded": s.chance(60)}
	if s.chance(20) {
		declaration = oneOf(s.generator, args{"task_name": plainType}, args{"task_name": plainType, "on_failure": ""})
	}
	s.doAt(level, newCall("declare_task", declaration))
}

// learnFailureTasks finds the failure tasks that the last call enqueued, and records their IDs in the model and the generator.
func (s *sequential) learnFailureTasks() {
	var ids []string
	for id, r := range s.view {
		if s.model.byID[id] == nil && (r.Name == undoType || r.Name == alertType) {
			ids = append(ids, id)
		}
	}
	s.model.newLinks = nil
	if ids == nil {
		return
	}
	slices.Sort(ids)
	links := decode[failureLink](s.db.query(newCall("list_failure_links", args{"task_ids": ids}).sql()))
	// A failure task is outdated if the task that failed has since been retried. Record the outdated ones first, because they are older. A
	// task gets both an outdated and a current failure task if one call ends it, revives it and ends it again.
	for _, outdated := range []bool{true, false} {
		for _, link := range links {
			if link.Outdated == outdated {
				s.model.newLinks = append(s.model.newLinks, link)
				remember(s.generator, &s.tasks, link.ID)
			}
		}
	}
}

// checkFailure checks that, if t is a failure task, get_failure returns the ID and status of the task that failed (H2).
func (s *sequential) checkFailure(t *task) {
	if t.cause != nil && !t.deleted {
		got := decode[failureCause](s.db.query(newCall("get_failure", args{"task_id": t.id}).sql()))
		same("H2 get_failure", t.id, text(got), text([]failureCause{*t.cause}))
		s.reached.when(s.model.byID[t.cause.ID].deleted, "failure of a pruned task read")
	}
}
