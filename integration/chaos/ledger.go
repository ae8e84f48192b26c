package main

import (
	"errors"
	"fmt"
	"sync"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// counts holds the totals of the enqueue requests that the producers sent, and of their results.
type counts struct {
	offered, created, reused, rejected int
	active, window, both               int // REUSED receipts, split by whether the active key, the window key or both matched
	conflicts, composition             int // requests rejected with ErrConflict and with ErrCompositionConflict, respectively
	noReply, maybe, races, recovered   int
}

// windowRecord holds the results that producers saw for one window key.
type windowRecord struct {
	task    uuid.UUID // the task that all replies must name
	created int
	maybe   int // calls that got no reply but may have committed
}

// tryKey identifies one attempt to enqueue a request that has no window key. Each such attempt may create a task of its own.
type tryKey struct{ request, try int }

// ledger records the producers' results outside the database, so that it is independent evidence.
type ledger struct {
	mu sync.Mutex
	counts
	windows      map[string]*windowRecord
	tries        map[tryKey]uuid.UUID // the task that each call created; uuid.Nil if the call got no reply but may have committed
	created      map[uuid.UUID]int
	acknowledged map[uuid.UUID]struct{}
	holders      map[uuid.UUID]string // maps the task of a REUSED receipt to the active key that matched it
	problems     []string
}

func newLedger() *ledger {
	return &ledger{
		windows: make(map[string]*windowRecord), tries: make(map[tryKey]uuid.UUID), created: make(map[uuid.UUID]int),
		acknowledged: make(map[uuid.UUID]struct{}), holders: make(map[uuid.UUID]string),
	}
}

func (l *ledger) offer(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.offered += n
}

func (l *ledger) read() counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counts
}

// tasks returns how many tasks the producers know they created.
func (l *ledger) tasks() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counts.created
}

func (l *ledger) note(window string) *windowRecord {
	n := l.windows[window]
	if n == nil {
		n = &windowRecord{}
		l.windows[window] = n
	}
	return n
}

func (l *ledger) problem(format string, args ...any) {
	l.problems = append(l.problems, fmt.Sprintf(format, args...))
}

// recordNoReply records requests whose call got no reply. The parameter maybe is true if the call may have committed.
func (l *ledger) recordNoReply(requests []*request, maybe bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range requests {
		l.noReply++
		if !maybe {
			continue
		}
		l.maybe++
		if r.work.Window != "" {
			l.note(r.work.Window).maybe++
		} else {
			l.tries[tryKey{r.work.Request, r.work.Try}] = uuid.Nil
		}
	}
}

// recordOutcome records a request's outcome. It returns false if the request must be sent again.
func (l *ledger) recordOutcome(r *request, o pgqueue.Outcome) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	var rejected *pgqueue.Error
	switch {
	case o.Err == nil:
	case errors.Is(o.Err, pgqueue.ErrRace), errors.Is(o.Err, pgqueue.ErrStandby):
		l.races++
		return false
	case errors.Is(o.Err, pgqueue.ErrConflict), errors.Is(o.Err, pgqueue.ErrCompositionConflict):
		l.rejected++
		if errors.Is(o.Err, pgqueue.ErrConflict) {
			l.conflicts++
		} else {
			l.composition++
		}
		if errors.As(o.Err, &rejected) && rejected.TaskID != nil {
			l.seen(r, *rejected.TaskID)
		}
		return true
	default:
		l.rejected++
		l.problem("request %d was refused: %v", r.work.Request, o.Err)
		return true
	}

	known := l.created[o.TaskID] > 0
	l.acknowledged[o.TaskID] = struct{}{}
	if o.Created() {
		l.counts.created++
		if l.created[o.TaskID]++; known {
			l.problem("task %s was answered CREATED twice", o.TaskID)
		}
		if r.work.Window == "" {
			l.tries[tryKey{r.work.Request, r.work.Try}] = o.TaskID
		} else {
			l.note(r.work.Window).created++
		}
	} else {
		l.reused++
		switch o.DuplicateMatch {
		case pgqueue.MatchActive:
			l.active++
		case pgqueue.MatchWindow:
			l.window++
		case pgqueue.MatchBoth:
			l.both++
		}
		if o.DuplicateMatch != pgqueue.MatchWindow {
			if key, ok := l.holders[o.TaskID]; ok && key != r.work.Active {
				l.problem("task %s was answered for the active keys %s and %s", o.TaskID, key, r.work.Active)
			}
			l.holders[o.TaskID] = r.work.Active
		}
	}
	l.seen(r, o.TaskID)
	return true
}

// seen records task as the task that r's window key stands for, according to the reply to an enqueue. It reports a problem if an earlier
// reply returned a different task for that key. It does nothing if r has no window key.
func (l *ledger) seen(r *request, task uuid.UUID) {
	if r.work.Window == "" {
		return
	}
	n := l.note(r.work.Window)
	if n.task != uuid.Nil && n.task != task {
		l.problem("window key %s stood for task %s, and then for task %s", r.work.Window, n.task, task)
	}
	n.task = task
}
