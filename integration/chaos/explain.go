package main

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
)

// String describes an execution for use in problem reports.
func (x *execution) String() string {
	if x == nil {
		return "none"
	}
	text := fmt.Sprintf("number %d on %s from %s", x.leaseNumber, x.process, x.begin.Format("15:04:05.000"))
	if x.how == "" {
		return text + ", no end"
	}
	return text + " to " + x.end.Format("15:04:05.000") + ", " + x.how
}

// byTask returns the executions of each task, ordered by lease number.
func (e *evidence) byTask() map[uuid.UUID][]*execution {
	all := make(map[uuid.UUID][]*execution, len(e.tasks))
	for _, x := range e.notes.executions {
		all[x.task] = append(all[x.task], x)
	}
	for _, executions := range all {
		slices.SortStableFunc(executions, func(a, b *execution) int { return cmp.Compare(a.leaseNumber, b.leaseNumber) })
	}
	return all
}

// checkExecutions checks that no task ran twice under one lease number, and that a fault explains every wasted execution. An execution is
// wasted if its outcome was not stored (see isExpected). The executions are counted in v.
func (e *evidence) checkExecutions(all map[uuid.UUID][]*execution, v *verdict) {
	for id, executions := range all {
		t := e.tasks[id]
		if t == nil {
			e.problem("task %s was run and is not there", id)
			continue
		}
		v.executions += len(executions)
		for i, x := range executions {
			var next *execution
			until := e.endOf(t)
			if i+1 < len(executions) {
				next = executions[i+1]
				until = latest(next.begin, x.begin)
			}
			if next != nil && next.leaseNumber == x.leaseNumber {
				e.problem("task %s was run twice under one lease number: %s; %s", id, x, next)
			}
			if x.leaseNumber > t.LeaseNumber {
				e.problem("task %s is at lease number %d, yet it ran under %d: %s", id, t.LeaseNumber, x.leaseNumber, x)
			}
			if e.isExpected(t, x) {
				continue
			}
			v.doubles++
			if next != nil && (x.end.IsZero() || x.end.After(next.begin)) && e.livedUntil(x).After(next.begin) {
				v.overlapping++
			}
			if kind := e.explainingFault(x, until); kind != "" {
				v.explained[kind]++
			} else {
				e.problem("task %s was executed once more without a fault: %s; then %s; %s", id, x, next, t.Status)
			}
		}
	}
}

// isExpected reports whether the way in which execution x ended can be explained without an injected fault: x finished the task, or the
// database recorded the failure or snooze that its handler intended.
func (e *evidence) isExpected(t *task, x *execution) bool {
	switch {
	case x.leaseNumber == t.LeaseNumber && (t.Status == "SUCCESSFUL" || t.Status == "FAILED"):
		return true
	case x.how == endedFail:
		return e.attempts[execKey{t.ID, x.leaseNumber}] == "FAILED"
	case x.how == endedSnooze:
		return e.attempts[execKey{t.ID, x.leaseNumber}] == ""
	}
	return false
}

func (e *evidence) endOf(t *task) time.Time {
	if log := e.settled[t.ID]; len(log) > 0 {
		return log[0].At
	}
	return t.CreatedAt
}

// livedUntil returns when execution x ended. If no end was recorded, it returns when x's process was killed or, if there was no such kill,
// when x began.
func (e *evidence) livedUntil(x *execution) time.Time {
	if !x.end.IsZero() {
		return x.end
	}
	for _, f := range e.faults {
		if f.kind == faultKill && f.scope == x.process {
			return f.to
		}
	}
	return x.begin
}

// faultPriority lists the kinds of faults that can explain why a task had to run again. If several apply, the earliest in the list is
// reported. Faults of a single worker are listed first because they are the most specific.
// faultPause and faultOverload are not listed. They explain a repeated run only if they cause a stall, which is recorded as faultStall.
var faultPriority = []string{
	faultKill, faultStop, faultTerminate, faultHole, faultCut, faultDelay, faultRestart, faultFailover, faultStall,
}

// explainingFault returns the kind of fault that explains why the outcome of execution x was not stored, or "" if there is none. The fault
// must have affected x's worker in the period that starts one lease length before x began and ends at the time until.
func (e *evidence) explainingFault(x *execution, until time.Time) string {
	best := len(faultPriority)
	for _, f := range e.faults {
		if weight := slices.Index(faultPriority, f.kind); weight >= 0 && f.hits(x.process) && f.overlaps(x.begin.Add(-leaseLength), until) {
			best = min(best, weight)
		}
	}
	if best == len(faultPriority) {
		return ""
	}
	return faultPriority[best]
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
