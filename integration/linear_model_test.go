package integration_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// linearCall is a call's effect on one partition of the history (a linearKey), together with the result that the caller saw.
type linearCall struct {
	what string
	// result is the call's result, or empty if no reply arrived. A call without a reply may take effect at any time after it was made, or
	// never.
	result string
	// outcomes returns the states that the call may lead to, each with its result. It does not modify the given state.
	outcomes func(*linearState) []linearOutcome
}

type linearOutcome struct {
	result string
	after  *linearState
}

// linearState is the modeled state of one linearKey, a part of the recorded calls that is checked independently of the rest. Maintenance
// runs continuously and may skip any row, so it is not modeled as a call. Instead, the model assumes that at any time a finished task may
// have been pruned, and a task with an expired lease may have been reclaimed.
type linearState struct {
	model

	key string // encoding of the state, used to compare states; set by finalize
}

// linearizable is the model that porcupine checks the history of one linearKey against. The history passes if its calls can be put in an
// order in which the model returns the results that the callers saw. In that order, each call must take effect between its start and its
// end.
var linearizable = (&porcupine.NondeterministicModel{
	Init: func() []any { return []any{(&linearState{}).clone().finalize()} },
	Step: func(state, input, _ any) (after []any) {
		call := input.(*linearCall)
		for _, o := range call.outcomes(state.(*linearState)) {
			if call.result == "" || call.result == o.result {
				after = append(after, o.after.finalize())
			}
		}
		if call.result == "" {
			after = append(after, state)
		}
		return after
	},
	Equal:             func(a, b any) bool { return a.(*linearState).key == b.(*linearState).key },
	DescribeOperation: func(input, _ any) string { return input.(*linearCall).String() },
	DescribeState:     func(state any) string { return state.(*linearState).String() },
}).ToModel()

func (c *linearCall) String() string {
	if c.result == "" {
		return c.what + ": no answer"
	}
	return c.what + ": " + c.result
}

func (s *linearState) clone() *linearState {
	c := &linearState{model: s.model}
	tasks := make([]modelTask, len(s.tasks))
	c.tasks = make([]*modelTask, len(s.tasks))
	for i, t := range s.tasks {
		tasks[i] = *t
		c.tasks[i] = &tasks[i]
	}
	c.windows = make(map[string]*modelWindow, len(s.windows))
	for key, w := range s.windows {
		c.windows[key] = ptr(*w)
	}
	return c
}

// finalize encodes the state in s.key, by which states are compared, and returns s. The state must not change afterwards.
func (s *linearState) finalize() *linearState {
	slices.SortFunc(s.tasks, func(a, b *modelTask) int { return bytes.Compare(a.id[:], b.id[:]) })
	var key []byte
	for _, t := range s.tasks {
		key = append(append(key, t.id[:]...), t.status[0], t.status[1], byte(t.attempt), byte(t.max), byte(t.leaseNumber))
		key = append(strconv.AppendBool(strconv.AppendBool(append(key, t.key...), t.leaseMayBeExpired()), t.cancelled), s.place(t), 0)
	}
	for _, name := range slices.Sorted(maps.Keys(s.windows)) {
		w := s.windows[name]
		key = append(append(append(append(key, name...), w.task[:]...), w.request...), byte(w.max), 0)
	}
	s.key = string(key)
	return s
}

// place returns how many pending tasks with the same active key are ahead of t. It returns 0 if t is not pending.
func (s *linearState) place(t *modelTask) (position byte) {
	for _, other := range s.tasks {
		if t.pending() && other.pending() && other.key == t.key && other.turn < t.turn {
			position++
		}
	}
	return position
}

func (s *linearState) String() string {
	var lines []string
	for _, t := range s.tasks {
		line := fmt.Sprintf("%s, at most %d", t.line(), t.max)
		if t.key != "" {
			line += ", key " + t.key
		}
		if t.leaseMayBeExpired() {
			line += ", worker silent"
		}
		if t.cancelled {
			line += ", to be cancelled"
		}
		lines = append(lines, line)
	}
	for key, w := range s.windows {
		lines = append(lines, fmt.Sprintf("window %s stands for %s, max %d, as task %s", key, w.request, w.max, w.task))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func linearTask(id uuid.UUID, status gen.TaskStatus, attempt, leaseNumber int) string {
	return fmt.Sprintf("task %s %s, attempt %d, lease number %d", id, status, attempt, leaseNumber)
}

// possible returns copies of s for every combination of changes that maintenance may have made to the given tasks, including no change.
// Maintenance may have reclaimed a task whose lease may have expired, and may have pruned a settled task.
func (s *linearState) possible(ids ...uuid.UUID) []*linearState {
	all := []*linearState{s.clone()}
	for _, id := range ids {
		for _, c := range all {
			if t := c.task(id); t != nil && t.leaseMayBeExpired() {
				taken := c.clone()
				taken.task(id).reap()
				all = append(all, taken)
			}
		}
		for _, c := range all {
			if t := c.task(id); t != nil && !t.pending() {
				gone := c.clone()
				gone.forget(id)
				all = append(all, gone)
			}
		}
	}
	return all
}

func (s *linearState) forget(id uuid.UUID) {
	s.tasks = slices.DeleteFunc(s.tasks, func(t *modelTask) bool { return t.id == id })
}

// leaseMayBeExpired reports whether t is running under a short lease, which may expire at any time. linearLease marks such a lease with a
// zero expiry time.
func (t *modelTask) leaseMayBeExpired() bool {
	return t.status == gen.TaskStatusRunning && t.lease.expires.IsZero()
}

// sharing returns the IDs of the pending tasks that have the given active key. It returns nil if key is empty.
func (s *linearState) sharing(key string) (ids []uuid.UUID) {
	for _, t := range s.tasks {
		if key != "" && t.key == key && t.pending() {
			ids = append(ids, t.id)
		}
	}
	return ids
}

// onTask models a deterministic call on one task. It applies do to each state that maintenance may have produced; do returns the call's
// result.
func onTask(id uuid.UUID, do func(*linearState, *modelTask) string) func(*linearState) []linearOutcome {
	return func(s *linearState) (all []linearOutcome) {
		var key string
		if t := s.task(id); t != nil {
			key = t.key
		}
		for _, c := range s.possible(append(s.sharing(key), id)...) {
			all = append(all, linearOutcome{do(c, c.task(id)), c})
		}
		return all
	}
}

// retried models a manual retry. The retry reads the key's holder before it updates the task, and the holder can finish between these two
// steps. The model therefore also allows outcomes in which a finished task with the same key still counts as the holder.
func retried(id uuid.UUID) func(*linearState) []linearOutcome {
	return func(s *linearState) []linearOutcome {
		retry := func(c *linearState, t *modelTask) string {
			code, _, holder := c.retry(t)
			return retryResult(code, holder)
		}
		all := onTask(id, retry)(s)
		for i, other := range s.tasks {
			if t := s.task(id); t != nil && t != other && t.key != "" && t.key == other.key && !other.pending() && s.holder(t.key) == nil {
				c := s.clone()
				c.tasks[i].status = gen.TaskStatusReady
				result := retry(c, c.task(id))
				c.tasks[i].status = other.status
				all = append(all, linearOutcome{result, c})
			}
		}
		return all
	}
}

// claimed models a claim that atomically took the tasks with the given IDs.
func claimed(ids []uuid.UUID, lease *modelLease) func(*linearState) []linearOutcome {
	return func(s *linearState) (all []linearOutcome) {
		for _, c := range s.possible(ids...) {
			var lines []string
			for _, id := range ids {
				if t := c.task(id); t != nil && t.status == gen.TaskStatusReady {
					t.claim(lease)
					lines = append(lines, t.line())
				}
			}
			all = append(all, linearOutcome{readResult(lines), c})
		}
		return all
	}
}

// maybeClaimed models a claim that got no reply. The test claims at most two tasks at a time, so any one or two READY tasks may have been
// claimed.
func maybeClaimed(lease *modelLease) func(*linearState) []linearOutcome {
	return func(s *linearState) (all []linearOutcome) {
		for i, first := range s.tasks {
			for j, second := range s.tasks[:i+1] {
				if first.status == gen.TaskStatusReady && second.status == gen.TaskStatusReady {
					c := s.clone()
					c.tasks[i].claim(lease)
					if j < i {
						c.tasks[j].claim(lease)
					}
					all = append(all, linearOutcome{after: c})
				}
			}
		}
		return all
	}
}

const linearWindow = time.Hour // longer than any test run, so no window key expires

// enqueued models an enqueue. If the enqueue creates a task, the task may have any of the IDs that ids returns.
func enqueued(r modelRequest, ids func() []uuid.UUID) func(*linearState) []linearOutcome {
	return func(s *linearState) (all []linearOutcome) {
		var first uuid.UUID
		if w := s.windows[r.window]; w != nil {
			first = w.task
		}
		for _, c := range s.possible(append(s.sharing(r.key()), first)...) {
			want := c.enqueue(r, linearWindow)
			if !want.created {
				all = append(all, linearOutcome{reusedResult(want, c.task(want.task)), c})
				continue
			}
			for _, id := range ids() {
				if c.task(id) == nil {
					made := c.clone()
					made.created(r, id, time.Time{})
					all = append(all, linearOutcome{"CREATED task " + id.String(), made})
				}
			}
		}
		return all
	}
}

func reusedResult(a modelReceipt, t *modelTask) string {
	switch {
	case a.code == "PQ002":
		return fmt.Sprintf("PQ002 task %s, held by task %s", a.conflict, a.holder)
	case a.code != "":
		return fmt.Sprintf("%s task %s", a.code, a.conflict)
	case t == nil:
		t = &modelTask{}
	}
	return fmt.Sprintf("REUSED %s task %s, %s, attempt %d, drift %t", a.match, a.task, t.status, t.attempt, a.drift)
}

// modelRead models a read of all the key's tasks. found maps the ID of each task that the read returned to its description (see
// linearTask). Before computing the expected result, the model assumes any maintenance that could explain found. It reclaims a task whose
// description differs if its lease may have expired, and prunes a settled task that is missing.
func modelRead(found map[uuid.UUID]string) func(*linearState) []linearOutcome {
	return func(s *linearState) []linearOutcome {
		c := s.clone()
		var lines []string
		for _, t := range slices.Clone(c.tasks) {
			if t.leaseMayBeExpired() && found[t.id] != t.line() {
				t.reap()
			}
			if !t.pending() && found[t.id] == "" {
				c.forget(t.id)
				continue
			}
			lines = append(lines, t.line())
		}
		return []linearOutcome{{readResult(lines), c}}
	}
}

func (t *modelTask) line() string { return linearTask(t.id, t.status, t.attempt, t.leaseNumber) }

func readResult(lines []string) string {
	if len(lines) == 0 {
		return "no task"
	}
	slices.Sort(lines)
	return strings.Join(lines, "; ")
}
