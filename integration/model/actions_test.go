package model_test

import (
	"cmp"
	"slices"
	"time"
)

// action is one kind of step in a generated history. If its feature is enabled, it is picked with a probability proportional to weight.
// generate returns nil if the step makes no call.
type action struct {
	feature  string
	weight   int
	generate func(*generator) *call
}

var actions = []action{
	{"", 18, (*generator).enqueue},
	{"", 4, (*generator).batch},
	{"after", 10, (*generator).graph},
	{"groups", 8, (*generator).openGroup},
	{"groups", 10, func(g *generator) *call {
		return g.onTask("seal_group", "group_id", isOpen, args{"needs_success": g.chance(65)})
	}},
	{"", 34, (*generator).claim},
	{"", 24, func(g *generator) *call {
		return g.outcome("complete", func() args { return args{"result": 1 + g.random.IntN(999)} })
	}},
	{"failures", 28, func(g *generator) *call {
		return g.outcome("fail", func() args {
			a := args{"error": "e", "discard": g.chance(10)}
			if g.chance(80) {
				a["retry_after"] = oneOf(g, 0, 0, time.Second)
			}
			return a
		})
	}},
	{"", 5, func(g *generator) *call {
		return g.outcome("snooze", func() args { return args{"delay": oneOf(g, 0, time.Second)} })
	}},
	{"leases", 3, func(g *generator) *call { return g.onLease("close_lease") }},
	{"leases", 1, func(g *generator) *call { return g.onLease("renew_lease") }},
	{"leases", 6, func(g *generator) *call {
		g.now = g.now.Add(oneOf(g, 0, time.Minute, time.Minute))
		return newCall("reap_lost", nil)
	}},
	{"retry", 16, func(g *generator) *call {
		a := args{}
		if g.chance(15) && g.currentSchema {
			a["ignore_members"] = true
		}
		if id, ok := g.task(func(r *row) bool { return r.reason("member") != "" }); g.chance(40) && ok {
			a["task_id"] = cmp.Or(g.view[id].reason("member"), id)
			return newCall("retry", a)
		}
		return g.onTask("retry", "task_id", inStatus(failed, lost, discarded), a)
	}},
	{"operator", 5, func(g *generator) *call { return g.onTask("discard", "task_id", inStatus(ready, failed, lost), args{}) }},
	{"operator", 4, func(g *generator) *call { return g.onTask("cancel", "task_id", inStatus(ready, running), args{}) }},
	{"operator", 12, func(g *generator) *call {
		return g.onTask("cancel", "task_id", func(r *row) bool { return r.Status == running && r.ActiveKey != "" }, args{})
	}},
	{"operator", 2, func(g *generator) *call {
		a := oneOf(g, args{"delay": time.Duration(0)}, args{"delay": time.Minute}, args{"priority": 2})
		return g.onTask("reschedule", "task_id", inStatus(ready), a)
	}},
	{"operator", 1, func(g *generator) *call { return g.onTask(deleteByHand, "task_id", inStatus(ready, running), args{}) }},
	{"queues", 3, func(g *generator) *call {
		return newCall(oneOf(g, "pause_queue", "resume_queue", "resume_queue"), args{"queue": oneOf(g, queues...)})
	}},
	{"window", 1, func(g *generator) *call {
		return newCall("forget_window", args{"task_name": plainType, "window_key": oneOf(g, "u", "v")})
	}},
	{"active", 1, func(*generator) *call { return newCall("release_stale", nil) }},
	{"types", 1, func(*generator) *call {
		return newCall("declare_task", args{"task_name": adoptedType, "active_key_selector": "$.k"})
	}},
	{"types", 2, func(*generator) *call { return newCall("adopt_pending", args{"task_name": adoptedType}) }},
	{"expiry", 5, (*generator).changeExpiry},
	{"fairness", 2, (*generator).backlog},
	{"fairness", 2, (*generator).setWeight},
	{"sequences", 6, (*generator).discardAgain},
	{"limits", 5, (*generator).declareScope},
	{"limits", 1, func(g *generator) *call {
		return newCall("close_scope", args{"key": oneOf(g, "r:1", "r:2", "r:*"), "delay": oneOf(g, time.Second, time.Minute)})
	}},
	{"retention", 4, func(g *generator) *call {
		return newCall("set_retention", g.retention(oneOf(g, args{}, args{}, args{"task_name": plainType}, args{"queue": "default"})))
	}},
	{"retention", 5, func(g *generator) *call { return newCall(oneOf(g, "prune", "prune", "maintain"), g.retention(args{})) }},
	{"retention", 1, func(*generator) *call { return newCall("prune_step", nil) }},
	{"", 2, func(*generator) *call { return newCall("maintain", nil) }},
	{"", 5, func(g *generator) *call {
		g.now = g.now.Add(oneOf(g, 0, time.Second, time.Second))
		return newCall("wake_step", nil)
	}},
	{"", 6, func(g *generator) *call {
		g.now = g.now.Add(oneOf(g, time.Second, time.Second, 10*time.Second, 10*time.Second, time.Minute, time.Hour, 8*day, 31*day))
		return nil
	}},
}

// next picks a random enabled action and returns its call, or nil if the action makes no call.
func (g *generator) next() *call {
	total := 0
	for _, a := range actions {
		total += a.weight
	}
	for {
		n := g.random.IntN(total)
		i := slices.IndexFunc(actions, func(a action) bool {
			n -= a.weight
			return n < 0
		})
		if g.uses[actions[i].feature] {
			return actions[i].generate(g)
		}
	}
}

// setup returns the calls that start every history.
func (g *generator) setup() []*call {
	calls := []*call{newCall("open_lease", args{"worker": "w", "length": 30 * day})}
	if g.uses["types"] {
		calls = append(calls, newCall("declare_task", args{
			"task_name": declaredType, "active_key_selector": "$.k", "on_duplicate": "LATEST", "priority": 1,
			"resource_keys": []string{declaredKey},
		}))
		if g.usesSequences() {
			calls[len(calls)-1].args["sequence_key"] = declaredSequence + "{$.k}"
		}
	}
	return calls
}

func (g *generator) onTask(function, parameter string, matches func(*row) bool, a args) *call {
	id, ok := g.task(matches)
	if !ok {
		return nil
	}
	a[parameter] = id
	return newCall(function, a)
}

// onLease returns a call of function with an existing lease, usually an unexpired one. It returns a call of open_lease instead if there is
// no such lease, and occasionally at random.
func (g *generator) onLease(function string) *call {
	anyLease := g.chance(3)
	id, ok := choose(g, g.leases, func(id string) bool { return anyLease || g.leaseEnds[id].After(g.now) })
	if g.with("leases", 8) || !ok {
		length := 30 * day
		if g.with("leases", 90) {
			length = 30 * time.Second
		}
		return newCall("open_lease", g.addBatchType(args{"worker": "w", "length": length}))
	}
	return newCall(function, args{"lease_id": id})
}

func (g *generator) claim() *call {
	c := g.onLease("claim")
	if c.function == "claim" {
		c.args["max_tasks"] = oneOf(g, 1, 2, 3, 10)
		g.addBatch(c.args)
		if g.with("queues", 80) {
			c.args["queues"] = oneOf(g, queues, queues[1:], []string{"*"})
		}
	}
	return c
}

// outcome returns a call of function (complete, fail or snooze) or of its batch form. The call usually targets the latest attempts of
// RUNNING or LOST tasks, and sometimes outdated attempts.
func (g *generator) outcome(function string, details func() args) *call {
	c, count := newCall(function, nil), 1
	if g.chance(35) {
		c.function, count = function+"_many", oneOf(g, 1, 2, 4)
	}
	named := map[string]bool{}
	for range count {
		stale := g.chance(8)
		execution, ok := choose(g, g.executions, func(e row) bool {
			r := g.view[e.ID]
			return !named[e.ID] && (stale || r != nil && r.LeaseNumber == e.LeaseNumber && inStatus(running, lost)(r))
		})
		if item := details(); ok {
			named[execution.ID] = true
			item["task_id"], item["lease_number"] = execution.ID, execution.LeaseNumber
			c.items = append(c.items, item)
		}
	}
	if c.items == nil {
		return nil
	}
	return c
}

func (g *generator) declareScope() *call {
	a := args{"key": oneOf(g, "r:1", "r:1", "r:2", "r:*")}
	if g.chance(50) {
		a["capacity"] = oneOf(g, 0, 1, 2, 2, 3)
	}
	if g.chance(50) {
		a["rate"], a["per"] = oneOf(g, 1, 2), oneOf(g, time.Second, time.Minute, day)
		a["capacity"] = argOr(a, "capacity", 1000) // pending tasks could prevent a first rate without one (D23)
	} else if g.chance(50) {
		a["known_settings"] = oneOf(g, []string{"capacity"}, []string{"rate"})
	}
	return newCall("declare_scope", a)
}

func (g *generator) retention(a args) args {
	if g.chance(75) {
		a["retention"] = oneOf(g, 0, 0, time.Minute)
	}
	if g.chance(25) {
		a["failed_retention"] = oneOf(g, 0, time.Minute)
	}
	return a
}
