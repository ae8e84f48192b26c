package integration_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// model is a minimal in-memory queue that predicts the results of the real one. It has no equivalent of the table unique_lock. Instead, the
// holder of an active key is whichever of the key's pending tasks has been pending the longest, counted from its enqueue or its latest
// manual retry.
type model struct {
	// crashLimits has an entry for each suspect, which is a task whose worker crashed. A lease that runs the task may run at most that many
	// suspects at once, including the task itself; see L18 in docs/guarantees.md.
	crashLimits map[uuid.UUID]int
	now         time.Time
	tasks       []*modelTask // the tasks that have not been pruned, in ID order
	windows     map[string]*modelWindow
	leases      []*modelLease
	turns       int
}

type modelTask struct {
	id           uuid.UUID
	key          string // the active key, or "" for none; a key derived from the payload starts with "derived from "
	turn         int    // orders the tasks by their latest enqueue or manual retry; higher is more recent
	status       gen.TaskStatus
	attempt, max int
	leaseNumber  int
	lease        *modelLease
	runAfter     time.Time
	cancelled    bool
}

type modelWindow struct {
	task    uuid.UUID
	request string
	max     int // the task's max attempts, the only part of the policy that varies here
	expires time.Time
}

type modelLease struct {
	id      uuid.UUID
	expires time.Time
}

// modelRequest is an enqueue as the model sees it.
type modelRequest struct {
	active, derived, window, payload string
	max                              int
}

func (r modelRequest) key() string { return r.active + r.derived }

// request returns the fields that identify a request under a window key.
func (r modelRequest) request() string { return fmt.Sprintf("%s %q", r.payload, r.active) }

// modelReceipt is the expected receipt.
type modelReceipt struct {
	created          bool
	match            gen.DuplicateMatch
	task             uuid.UUID
	drift            bool
	code             string
	conflict, holder uuid.UUID
}

func (t *modelTask) pending() bool {
	return t.status == gen.TaskStatusReady || t.status == gen.TaskStatusRunning
}

func (m *model) task(id uuid.UUID) *modelTask {
	for _, t := range m.tasks {
		if t.id == id {
			return t
		}
	}
	return nil
}

func (m *model) holder(key string) (first *modelTask) {
	for _, t := range m.tasks {
		if key != "" && t.key == key && t.pending() && (first == nil || t.turn < first.turn) {
			first = t
		}
	}
	return first
}

func (m *model) nextTurn() int {
	m.turns++
	return m.turns
}

// enqueue predicts a request's result. If the request creates a task, the caller must add it by calling m.created with the ID from the
// database.
func (m *model) enqueue(r modelRequest, window time.Duration) modelReceipt {
	holder := m.holder(r.key())
	if r.window == "" {
		if holder != nil {
			return modelReceipt{match: gen.DuplicateMatchActive, task: holder.id}
		}
		return modelReceipt{created: true}
	}
	open := m.windows[r.window]
	if open != nil && !m.now.Before(open.expires) {
		open = nil
	}
	switch {
	case open != nil && open.request != r.request():
		return modelReceipt{code: "PQ001", conflict: open.task}
	case open != nil && holder != nil && holder.id != open.task:
		return modelReceipt{code: "PQ002", conflict: open.task, holder: holder.id}
	case open != nil && holder != nil:
		return modelReceipt{match: gen.DuplicateMatchBoth, task: open.task, drift: open.max != r.max}
	case open != nil:
		return modelReceipt{match: gen.DuplicateMatchWindow, task: open.task, drift: open.max != r.max}
	case holder != nil:
		m.windows[r.window] = &modelWindow{task: holder.id, request: r.request(), max: holder.max, expires: m.now.Add(window)}
		return modelReceipt{match: gen.DuplicateMatchActive, task: holder.id, drift: holder.max != r.max}
	}
	m.windows[r.window] = &modelWindow{request: r.request(), max: r.max, expires: m.now.Add(window)}
	return modelReceipt{created: true}
}

func (m *model) created(r modelRequest, id uuid.UUID, runAfter time.Time) {
	m.tasks = append(m.tasks, &modelTask{id: id, key: r.key(), turn: m.nextTurn(), status: gen.TaskStatusReady, max: r.max, runAfter: runAfter})
	if r.window != "" {
		m.windows[r.window].task = id
	}
}

// due returns the task that a claim under lease should return, or nil if there is none. Of the READY tasks that may start under lease (see
// isolated), that is the one that has been due the longest.
func (m *model) due(lease *modelLease) (first *modelTask) {
	for _, t := range m.tasks {
		if t.status == gen.TaskStatusReady && !t.runAfter.After(m.now) && !m.isolated(t, lease) && (first == nil || t.runAfter.Before(first.runAfter)) {
			first = t
		}
	}
	return first
}

func (m *model) suspects(lease *modelLease) (limits []int) {
	for _, t := range m.tasks {
		if limit, found := m.crashLimits[t.id]; found && t.status == gen.TaskStatusRunning && t.lease == lease {
			limits = append(limits, limit)
		}
	}
	return limits
}

// isolated reports whether t must not start under lease, because the lease would then run more suspects (tasks whose worker crashed) than
// the smallest of their crash limits allows. See model.crashLimits.
func (m *model) isolated(t *modelTask, lease *modelLease) bool {
	limit, found := m.crashLimits[t.id]
	limits := append(m.suspects(lease), limit)
	return found && len(limits) > slices.Min(limits)
}

// suspect updates m.crashLimits for the running tasks whose lease has expired and that are about to be reclaimed.
func (m *model) suspect() {
	next := map[uuid.UUID]int{}
	maps.Copy(next, m.crashLimits)
	for _, t := range m.tasks {
		switch {
		case t.status != gen.TaskStatusRunning || !m.expired(t.lease):
		case t.attempt+1 >= t.max:
			next[t.id] = 1
		case m.crashLimits[t.id] == 0:
			next[t.id] = math.MaxInt
		default:
			next[t.id] = (len(m.suspects(t.lease)) + 3) / 4
		}
	}
	m.crashLimits = next
}

func (t *modelTask) claim(lease *modelLease) {
	t.status, t.lease, t.cancelled = gen.TaskStatusRunning, lease, false
	t.attempt++
	t.leaseNumber++
}

// mayWrite reports whether a worker with the given lease number may record an outcome for t. If late is true, a LOST task also accepts the
// outcome.
func (t *modelTask) mayWrite(number int, late bool) bool {
	return t != nil && t.leaseNumber == number && (t.status == gen.TaskStatusRunning || late && t.status == gen.TaskStatusLost)
}

// fail applies a failed attempt to t and returns its new status.
func (t *modelTask) fail(discard bool) gen.TaskStatus {
	switch {
	case t.status == gen.TaskStatusLost:
		t.status = gen.TaskStatusFailed
	case discard || t.cancelled:
		t.status = gen.TaskStatusDiscarded
	case t.attempt < t.max:
		t.status = gen.TaskStatusReady
	default:
		t.status = gen.TaskStatusFailed
	}
	return t.status
}

// release ends the running attempt without counting it against the task's attempt limit.
func (t *modelTask) release() {
	t.status = gen.TaskStatusReady
	if t.cancelled {
		t.status = gen.TaskStatusDiscarded
	}
	t.attempt--
}

func (m *model) closeLease(lease *modelLease) (n int64) {
	for _, t := range m.tasks {
		if t.status == gen.TaskStatusRunning && t.lease == lease {
			t.release()
			t.leaseNumber++
			n++
		}
	}
	m.leases = slices.DeleteFunc(m.leases, func(l *modelLease) bool { return l == lease })
	return n
}

func (m *model) reap() (r gen.Reaped) {
	m.suspect()
	for _, t := range m.tasks {
		if t.status != gen.TaskStatusRunning || !m.expired(t.lease) {
			continue
		}
		switch t.reap() {
		case gen.TaskStatusDiscarded:
			r.Discarded++
		case gen.TaskStatusReady:
			r.Requeued++
		default:
			r.Lost++
		}
	}
	m.leases = slices.DeleteFunc(m.leases, m.expired)
	return r
}

func (m *model) expired(l *modelLease) bool { return !m.now.Before(l.expires) }

// reap applies a lease expiry and returns the new status.
func (t *modelTask) reap() gen.TaskStatus {
	switch {
	case t.cancelled:
		t.status = gen.TaskStatusDiscarded
		t.leaseNumber++
	case t.attempt < t.max:
		t.status = gen.TaskStatusReady
		t.leaseNumber++
	default:
		t.status = gen.TaskStatusLost
	}
	return t.status
}

// retry applies a manual retry to t, or returns the SQLSTATE with which the retry is rejected. If t has an active key, holds reports
// whether t gets the key back. If another task holds the key, holder is that task's ID.
func (m *model) retry(t *modelTask) (code string, holds *bool, holder *uuid.UUID) {
	switch {
	case t == nil:
		return "PQ008", nil, nil
	case t.pending() || t.status == gen.TaskStatusSuccessful:
		return "PQ009", nil, nil
	}
	if t.key != "" {
		newer := m.holder(t.key)
		holds = ptr(newer == nil)
		if newer != nil {
			holder = &newer.id
		}
	}
	t.status, t.runAfter, t.cancelled, t.turn = gen.TaskStatusReady, m.now, false, m.nextTurn()
	t.max = max(t.max, t.attempt+1)
	t.leaseNumber++
	return "", holds, holder
}

func (m *model) discard(t *modelTask) string {
	switch {
	case t == nil:
		return "PQ008"
	case t.status == gen.TaskStatusRunning || t.status == gen.TaskStatusSuccessful || t.status == gen.TaskStatusDiscarded:
		return "PQ009"
	}
	t.status = gen.TaskStatusDiscarded
	delete(m.crashLimits, t.id)
	return ""
}

func (m *model) cancel(t *modelTask) (string, gen.TaskStatus) {
	switch {
	case t == nil:
		return "PQ008", ""
	case !t.pending():
		return "PQ009", ""
	case t.status == gen.TaskStatusReady:
		t.status = gen.TaskStatusDiscarded
		delete(m.crashLimits, t.id)
	default:
		t.cancelled = true
	}
	return "", t.status
}

// prune deletes all finished tasks and expired windows.
func (m *model) prune() (r gen.Pruned) {
	m.tasks = slices.DeleteFunc(m.tasks, func(t *modelTask) bool {
		if !t.pending() {
			r.Tasks++
		}
		return !t.pending()
	})
	for key, w := range m.windows {
		if !m.now.Before(w.expires) {
			delete(m.windows, key)
			r.Windows++
		}
	}
	return r
}
