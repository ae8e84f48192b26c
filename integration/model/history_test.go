package model_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// difference is a disagreement between the database and the model. The function differ panics with it, which ends the current history.
type difference struct {
	rule, detail string
	steps        int
}

func differ(rule, format string, values ...any) {
	panic(&difference{rule: rule, detail: fmt.Sprintf(format, values...)})
}

func same[T comparable](rule, subject string, got, want T) {
	if got != want {
		differ(rule, "%s: got %+v, want %+v", subject, got, want)
	}
}

// counts records how often the histories reached each named scenario.
type counts map[string]int

func (c counts) add(name string) { c[name]++ }

func (c counts) when(reached bool, name string) {
	if reached {
		c[name]++
	}
}

func (c counts) String() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(c)) {
		fmt.Fprintf(&b, "\n%9d %s", c[name], name)
	}
	return b.String()
}

// plan holds the random seeds that determine a history (a generated sequence of calls): one seed that selects the features that the history
// uses, and one seed for each step.
type plan struct {
	features uint64
	steps    []uint64
}

// GoString keeps the seeds out of rapid's log.
func (p plan) GoString() string { return fmt.Sprintf("%d steps", len(p.steps)) }

// variant is one way to execute a history (a generated sequence of calls) and check its results.
type variant interface {
	// step runs one generated step.
	step()
	// do runs a call in its own transaction at READ COMMITTED.
	do(*call) response
	// finish runs all tasks that can still run, and checks the final state.
	finish()
}

// history is one run of a generated sequence of calls, starting from an empty database.
type history struct {
	*generator
	db      *database
	reached counts
	log     []string
}

// play runs the history that p determines. It returns the first disagreement between the database and the model, or nil if there is none.
func play(db *database, p plan, reached counts, start func(*history) variant) (found *difference) {
	h := &history{generator: newGenerator(p.features, db.currentSchema), db: db, reached: reached}
	db.reset(h.now)
	steps := 0
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case *difference:
			found = &difference{cause.rule, h.describe(cause.detail), steps}
		default:
			panic(cause)
		}
	}()
	v := start(h)
	for _, c := range h.setup() {
		v.do(c)
	}
	for _, seed := range p.steps {
		steps++
		h.seed(seed)
		v.step()
	}
	v.finish()
	reached.add("histories")
	return nil
}

// record logs a call and its response.
func (h *history) record(who string, c *call, statement string, a response) {
	h.reached.add("operations")
	h.learn(c, a)
	result := strings.Join(a.rows, " ")
	if c.enqueues() {
		result = fmt.Sprint(decode[receipt](a))
	} else if c.function == "claim" {
		result = fmt.Sprint(len(a.rows), " tasks")
	}
	h.log = append(h.log, fmt.Sprintf("%s %s%s -> %s%s", h.now.Format("01-02 15:04:05.000"), who, statement, result, a.code))
}

// observe logs what has changed in task_view.
func (h *history) observe(seen view) {
	for _, t := range h.tasks {
		switch before, r := h.view[t.value], seen[t.value]; {
		case r == before:
		case r == nil:
			h.log = append(h.log, "    "+t.value+" deleted")
		case r.Explained != nil:
			h.log = append(h.log, "    "+r.ID+" "+r.Status+" "+strings.Join(r.Explained, ", "))
		default:
			h.log = append(h.log, "    "+r.ID+" "+r.Status+" "+r.WaitsFor)
		}
	}
	h.view = seen
}

// describe returns message followed by the history's log. It replaces task and lease IDs with short names, such as t1 and lease1.
func (h *history) describe(message string) string {
	names := []string{"select to_json(r) from pgqueue.", "", ") r", ")"}
	for i, t := range h.tasks {
		names = append(names, t.value, fmt.Sprint("t", i+1))
	}
	for i, l := range h.leases {
		names = append(names, l.value, fmt.Sprint("lease", i+1))
	}
	return strings.NewReplacer(names...).Replace(message + "\n" + strings.Join(h.log, "\n"))
}

// claimAll runs rounds of one maintenance step followed by claims, until the first claim of a round changes nothing. It calls between()
// after each claim.
//
// The state may never stop changing: if a slot of a resource key is reserved for a task with several keys (S9), another task that needs
// that key can be woken and blocked again in every round. claimAll therefore also stops after three consecutive rounds in which no task
// starts.
func (h *history) claimAll(v variant, between func()) {
	lease := decode[string](v.do(newCall("open_lease", args{"worker": "w", "length": 30 * time.Second})))[0]
	for idleRounds := 0; idleRounds < 3; idleRounds++ {
		if h.currentSchema {
			v.do(newCall("wake_step", args{"max_steps": 10}))
		} else {
			h.now = h.now.Add(time.Second)
			v.do(newCall("renew_lease", args{"lease_id": lease}))
			v.do(newCall("wake_step", nil))
		}
		claims := 0
		for changed := true; changed && claims <= len(h.tasks); claims++ {
			before := h.view
			if v.do(newCall("claim", args{"lease_id": lease, "queues": queues, "max_tasks": 1000})).rows != nil {
				idleRounds = -1
			}
			between()
			changed = !maps.Equal(before, h.view)
		}
		if claims == 1 {
			return
		}
	}
}

// drain lifts all limits, seals all groups, moves the clock past all delays and completes every task that starts.
func (h *history) drain(v variant) {
	if h.uses["queues"] {
		for _, queue := range queues {
			v.do(newCall("resume_queue", args{"queue": queue}))
		}
	}
	if h.uses["limits"] {
		for _, key := range append([]string{resourceClass}, resourceKeys...) {
			v.do(newCall("declare_scope", args{"key": key}))
		}
	}
	finishWork := func() {
		complete := newCall("complete_many", nil)
		for _, t := range h.tasks {
			switch r := h.view[t.value]; {
			case r == nil:
			case r.Status == running:
				complete.items = append(complete.items, args{"task_id": r.ID, "lease_number": r.LeaseNumber, "result": 1})
			case r.Status == ready && isOpen(r):
				v.do(newCall("seal_group", args{"group_id": r.ID}))
			}
		}
		if complete.items != nil {
			v.do(complete)
		}
	}
	finishWork()
	h.now = h.now.Add(time.Minute)
	for _, r := range h.view {
		if r.RunAfter.After(h.now) {
			h.now = r.RunAfter.Truncate(time.Second).Add(time.Second)
		}
	}
	h.claimAll(v, finishWork)
}
