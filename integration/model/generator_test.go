package model_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// Each history uses a random subset of the features (swarm testing). With fewer features, a history is more likely to exercise complex
// interactions between them.
var features = []string{
	"active", "latest", "window", "delay", "resources", "limits", "groups", "after", "queues", "types",
	"leases", "operator", "retry", "retention", "isolation", "failures", "fairness", "steps",
	"failure tasks", "batch handlers",
	"sequences",
	"expiry",
	"repairs",
}

// The task types are plainType, which is not declared; declaredType, which is declared with on_duplicate LATEST and the resource key
// declaredKey; and adoptedType, whose active key is declared partway through a history.
const (
	plainType    = "plain"
	declaredType = "declared"
	adoptedType  = "adopted"
	declaredKey  = "r:1"
)

var (
	queues       = []string{"default", "other"}
	resourceKeys = []string{"r:1", "r:2"}
)

// labelled is a value that a step created, such as a task ID, with a label derived from that step's seed. Later steps choose values by
// label rather than by index. They therefore still choose the same value after rapid shrinks a failing history by removing other steps.
type labelled[T any] struct {
	label uint64
	value T
}

// generator turns a seed into calls. It uses only what a client could see: the results of earlier calls and task_view.
type generator struct {
	random        *rand.Rand
	uses          map[string]bool
	currentSchema bool
	now           time.Time
	view          view

	tasks, leases []labelled[string]
	executions    []labelled[row]
	requests      []labelled[args]
	leaseEnds     map[string]time.Time
	batchLeases   map[string]bool
}

func newGenerator(seed uint64, current bool) *generator {
	g := &generator{
		uses: map[string]bool{"": true}, currentSchema: current, leaseEnds: map[string]time.Time{}, batchLeases: map[string]bool{},
		now: time.Date(2040, 1, 1, 0, 0, 0, 0, time.UTC),
	}
	g.seed(seed)
	share := oneOf(g, 45, 65, 90)
	for _, feature := range features {
		g.uses[feature] = g.chance(share)
	}
	for _, feature := range []string{"failures", "retry", "latest"} { // enable these more often, because most rare scenarios need them
		g.uses[feature] = g.chance(50) || g.uses[feature]
	}
	g.uses["expiry"] = g.uses["expiry"] && *schemaFile == ""
	g.uses["active"] = g.uses["active"] || g.uses["latest"]
	g.uses["resources"] = g.uses["resources"] || g.uses["limits"]
	return g
}

func (g *generator) seed(seed uint64)        { g.random = rand.New(rand.NewPCG(seed, 0)) }
func (g *generator) chance(percent int) bool { return g.random.IntN(100) < percent }

func (g *generator) with(feature string, percent int) bool {
	return g.chance(percent) && g.uses[feature]
}

func oneOf[T any](g *generator, values ...T) T { return values[g.random.IntN(len(values))] }

func remember[T any](g *generator, list *[]labelled[T], value T) {
	*list = append(*list, labelled[T]{g.random.Uint64(), value})
}

// choose picks a random element of list for which matches returns true. It hashes each element's label with a random salt, and takes the
// matching element with the highest hash (rendezvous hashing). So the choice stays the same when shrinking a failing history removes other
// elements from list (see labelled).
func choose[T any](g *generator, list []labelled[T], matches func(T) bool) (chosen T, found bool) {
	salt, best := g.random.Uint64(), uint64(0)
	for _, element := range list {
		if score := rand.NewPCG(element.label, salt).Uint64(); score >= best && matches(element.value) {
			chosen, found, best = element.value, true, score
		}
	}
	return chosen, found
}

// task picks the ID of a task for which matches returns true. Occasionally it ignores matches and picks any task, even a deleted one.
func (g *generator) task(matches func(*row) bool) (string, bool) {
	anyTask := g.chance(4)
	return choose(g, g.tasks, func(id string) bool { return anyTask || g.view[id] != nil && matches(g.view[id]) })
}

func inStatus(statuses ...string) func(*row) bool {
	return func(r *row) bool { return slices.Contains(statuses, r.Status) }
}

func isOpen(r *row) bool { return r.reason("group") == r.ID+" open" }

// learn records the tasks, attempts and leases in a call's result, so that later calls can refer to them.
func (g *generator) learn(c *call, a response) {
	switch {
	case a.code != "":
	case c.enqueues():
		for _, r := range decode[receipt](a) {
			if r.Disposition == "CREATED" {
				remember(g, &g.tasks, r.TaskID)
			}
		}
	case c.function == "claim":
		for _, r := range decode[row](a) {
			remember(g, &g.executions, r)
		}
	case c.function == "open_lease":
		id := decode[string](a)[0]
		remember(g, &g.leases, id)
		g.batchLeases[id] = c.args.has("batch_names")
		g.leaseEnds[id] = g.now.Add(arg[time.Duration](c.args, "length"))
	case c.function == "close_lease":
		delete(g.leaseEnds, arg[string](c.args, "lease_id"))
	}
}

// request generates the arguments of one enqueue.
func (g *generator) request() args {
	repeat := g.chance(25)
	if earlier, ok := choose(g, g.requests, func(args) bool { return repeat }); ok {
		return maps.Clone(earlier)
	}
	key := oneOf(g, "x", "x", "y", "z")
	if id, ok := g.task(func(r *row) bool { return r.Status == running && r.ActiveKey != "" }); g.chance(60) && ok && g.view[id] != nil {
		key = g.view[id].Payload.K
	}
	r := args{"task_name": plainType, "payload": payload{key, 1 + g.random.IntN(999_999)}, "max_attempts": oneOf(g, 1, 1, 2, 3)}
	switch {
	case g.with("types", 20):
		r["task_name"] = oneOf(g, declaredType, declaredType, adoptedType)
	case g.with("active", 60):
		r["active_key"] = key
		if g.with("latest", 70) {
			r["on_duplicate"] = "LATEST"
		}
	case g.with("active", 15):
		r["unique"] = true
	}
	if g.with("window", 30) && r["task_name"] != adoptedType {
		r["window_key"], r["window_length"] = oneOf(g, "u", "v", "w", "z"), oneOf(g, time.Minute, 60*day)
	}
	if g.with("delay", 20) {
		r["delay"] = oneOf(g, time.Second, time.Minute, 30*day)
		if r.has("on_duplicate") && g.chance(50) {
			r["delay_at_most"] = 2 * arg[time.Duration](r, "delay")
		}
	} else if g.with("delay", 8) {
		r["run_after"] = g.now.Add(oneOf(g, -time.Minute, time.Minute))
	}
	if g.with("resources", 50) {
		r["resource_keys"] = oneOf(g, resourceKeys[:1], resourceKeys[:1], resourceKeys[1:], resourceKeys)
	}
	if g.with("queues", 30) {
		r["queue"] = oneOf(g, queues...)
	}
	if g.with("queues", 30) {
		r["priority"] = oneOf(g, -1, 0, 1)
	}
	g.addFairnessKey(r)
	g.addSequenceKey(r)
	g.addExpiry(r)
	if g.chance(10) {
		r["metadata"], r["timeout"] = oneOf(g, 1, 2), oneOf(g, time.Minute, time.Hour)
	}
	if r.has("window_key") || r.has("unique") {
		remember(g, &g.requests, maps.Clone(r))
	}
	return r
}

// joining sometimes makes an enqueue join an open group.
func (g *generator) joining(c *call) *call {
	if id, ok := g.task(isOpen); g.with("groups", 60) && ok {
		c.args["group_id"] = id
	}
	return c
}

func (g *generator) enqueue() *call {
	r := g.request()
	c := &call{oneOf(g, "enqueue", "try_enqueue"), args{}, []args{r}}
	if g.chance(5) && !r.has("delay") && !r.has("run_after") && !r.has("window_key") && !r.has("expires_at") {
		c.function = "run_schedule_now"
		return c
	}
	if r.has("unique") || g.chance(20) && r.has("active_key") {
		c.function += "_unique"
	}
	return g.joining(c)
}

func (g *generator) batch() *call {
	c := newCall(oneOf(g, "enqueue_many", "enqueue_arrays"), args{})
	for range oneOf(g, 1, 2, 2, 3, 4) {
		c.items = append(c.items, g.request())
	}
	if g.chance(50) {
		c.args["continue_on_conflict"] = true
	}
	return g.joining(c)
}

func (g *generator) graph() *call {
	c := g.batch()
	c.function, c.items = "enqueue_many", append(c.items[:min(3, len(c.items))], g.request())
	for i := 1; i < len(c.items); i++ {
		var after []int
		for earlier := 1; earlier <= i; earlier++ {
			if g.chance(60) {
				after = append(after, earlier)
			}
		}
		if after != nil {
			c.items[i]["after"] = after
			if g.chance(25) {
				c.items[i]["needs_success"] = false
			}
		}
	}
	return c
}

func (g *generator) openGroup() *call {
	c := &call{"open_group", args{}, []args{g.request()}}
	if !g.currentSchema {
		return c
	}
	if g.chance(20) {
		c.items[0]["needs_success"] = true
	}
	return g.joining(c)
}
