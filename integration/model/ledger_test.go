package model_test

import (
	"slices"
	"time"
)

// ledger is the test oracle for concurrent transactions. Their results need not match any serial order, so they cannot be compared with the
// sequential model. Instead, the ledger records the results of committed calls, and checks that the database is consistent with them after
// every commit.
type ledger struct {
	*history
	entries  map[string]*entry
	keys     map[scoped]*keyRecord
	windows  map[scoped]time.Time // the end time of each window key's validity
	limits   limits
	requests int
	// sequences holds the tasks of each sequence key in commit order.
	sequences map[string][]*entry
}

// entry is the ledger's record of one task.
type entry struct {
	id        string
	payload   payload
	request   int // position, in commit order, of the enqueue that set payload
	notBefore time.Time
	key       *keyRecord

	continues bool // whether the task was enqueued with continue_sequence

	open    bool
	members []*dependency

	ended                       time.Time // the last time at which the task was known to be settled
	result                      int       // the result passed to complete; nonzero once the task has succeeded
	mayDiscard, wasLost, erased bool
	followers                   []*entry // the newer tasks with the same active key that have superseded this one (F2)
	next                        *entry   // the newer task with the same active key that was last seen waiting for this one
}

type dependency struct {
	member               *entry
	since                time.Time // start time of the transaction that added member to the group
	sealed, needsSuccess bool
	waived               bool // no longer enforced: the dependent task has started, or was retried with ignore_members
}

type keyRecord struct {
	latest, revived bool
	lastStarted     int
}

func newLedger(h *history) *ledger {
	return &ledger{
		history: h, entries: map[string]*entry{}, keys: map[scoped]*keyRecord{}, windows: map[scoped]time.Time{}, limits: newLimits(),
		sequences: map[string][]*entry{},
	}
}

// anyInChain reports whether matches is true for e or for any task that has superseded e, directly or indirectly (G5).
func (e *entry) anyInChain(matches func(*entry) bool) bool {
	return matches(e) || slices.ContainsFunc(e.followers, func(f *entry) bool { return f.anyInChain(matches) })
}

// commit records the calls of a committed transaction and checks the resulting state. before is task_view before the commit.
func (l *ledger) commit(events []event, before view) {
	var startChecks []func()
	for _, ev := range events {
		switch e := l.entries[arg[string](ev.args, "task_id")]; {
		case ev.enqueues():
			l.enqueued(ev)
		case ev.outcome() != "":
			l.reported(ev)
		case ev.function == "claim":
			for _, r := range decode[row](ev.response) {
				startChecks = append(startChecks, l.started(r, ev.at))
			}
		case ev.function == "seal_group":
			l.sealed(l.entries[arg[string](ev.args, "group_id")], arg[bool](ev.args, "needs_success"))
		case ev.function == "discard" || ev.function == "cancel":
			e.mayDiscard = true
		case ev.function == "reschedule":
			e.notBefore = time.Time{}
		case ev.function == "retry":
			l.retried(e, arg[bool](ev.args, "ignore_members"))
		case ev.function == "forget_window":
			delete(l.windows, scoped{arg[string](ev.args, "task_name"), arg[string](ev.args, "window_key")})
		case ev.function == "declare_scope" || ev.function == "close_scope":
			l.limits.change(ev.call, ev.at)
		}
	}
	l.checkRows(events, before)
	for _, check := range startChecks {
		check()
	}
	l.checkExclusion(before)
	l.checkSequences()
}

func (l *ledger) keyRecord(key scoped) *keyRecord {
	if l.keys[key] == nil || key.key == "" {
		l.keys[key] = &keyRecord{}
	}
	return l.keys[key]
}

func (l *ledger) enqueued(ev event) {
	receipts, stored := decode[receipt](ev.response), decode[row](ev.response)
	join := func(g, member *entry, d dependency) {
		if d.member, d.since = member, ev.began; member != nil && member != g {
			g.members = append(g.members, &d)
		}
	}
	for i, r := range receipts {
		if r.ErrorCode != "" {
			same("I1 race at READ COMMITTED", ev.function, r.ErrorCode == "40001" && !ev.strict, false)
			continue
		}
		item := (&model{sequences: sequences{declared: l.usesSequences()}}).resolve(ev.items[i])
		name := arg[string](item, "task_name")
		if key := (scoped{name, arg[string](item, "window_key")}); key.key != "" && r.Match != "WINDOW" && r.Match != "BOTH" {
			same("W1 I8 window accepted twice", r.TaskID, l.windows[key].After(ev.at), false)
			l.windows[key] = ev.at.Add(arg[time.Duration](item, "window_length"))
		}
		if r.Disposition == "CREATED" {
			l.entries[r.TaskID] = &entry{id: r.TaskID, key: l.keyRecord(scoped{name, arg[string](item, "active_key")})}
			if key := arg[string](item, "sequence_key"); key != "" {
				l.sequences[key] = append(l.sequences[key], l.entries[r.TaskID])
			}
		}
		e := l.entries[r.TaskID]
		same("A10 receipt names a committed task", r.TaskID, e != nil, true)
		if r.Disposition != "REUSED" {
			l.requests++
			e.payload, e.request, e.notBefore = arg[payload](item, "payload"), l.requests, stored[i].RunAfter
			e.key.latest = e.key.latest || item.has("on_duplicate")
			e.continues = e.continues || item.has("continue_sequence")
			e.open = e.open || ev.function == "open_group"
			for _, earlier := range arg[[]int](item, "after") {
				join(e, l.entries[receipts[earlier-1].TaskID], dependency{sealed: true, needsSuccess: argOr(item, "needs_success", true)})
			}
		}
		if g := l.entries[arg[string](ev.args, "group_id")]; g != nil {
			same("G3 joined group is open", g.id, g.open, true)
			join(g, e, dependency{})
		}
	}
}

func (l *ledger) sealed(e *entry, needsSuccess bool) {
	same("G3 sealed group was open", e.id, e.open, true)
	e.open = false
	for _, d := range e.members {
		if !d.sealed {
			d.sealed, d.needsSuccess = true, needsSuccess
		}
	}
}

func (l *ledger) reported(ev event) {
	for i, item := range ev.items {
		if !accepted(ev.call, ev.response, i) {
			continue
		}
		e := l.entries[arg[string](item, "task_id")]
		same("L2 outcome after a success", e.id, e.result, 0)
		e.result, e.mayDiscard = arg[int](item, "result"), e.mayDiscard || arg[bool](item, "discard")
	}
}

func (l *ledger) retried(e *entry, ignoreMembers bool) {
	e.notBefore, e.ended, e.key.revived = time.Time{}, l.now, true
	for _, d := range e.members {
		d.waived = d.waived || ignoreMembers
	}
}
