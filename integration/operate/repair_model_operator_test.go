package operate_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// repair applies a random action through package bulk, as the CLI and the web UI do.
func (m *incident) repair() {
	m.advance(time.Second)
	m.settle()
	oneOf(m, m.retry, m.retry, m.retry, m.end, m.end, m.replace, m.replace, m.edit, m.adjust, oneOf(m, m.pause, m.export))()
}

// settle lets maintenance finish the work that other calls have deferred, and returns the changes since the last observation.
func (m *incident) settle() []observedChange {
	for range 3 {
		m.exec("select pgqueue.wake_step($1)")
	}
	return m.observe()
}

// plan selects some or all of the tasks that an action applies to, newest first as a search does.
func (m *incident) plan(name string, action bulk.Action) (*bulk.Plan, []*incidentTask) {
	share := oneOf(m, 30, 60, 100)
	selected := m.where(func(task *incidentTask) bool {
		applies := slices.Contains(action.From, task.Status) || task.Halts && slices.Contains(action.From, pgqueue.Failed)
		return applies && task.Status != pgqueue.Successful && m.chance(share)
	})
	slices.Reverse(selected)
	m.log("%s %v", name, selected)
	plan, err := bulk.Prepare(m.t.Context(), m.client, action, idsOfIncidentTasks(selected))
	NoError(m.t, err)
	return plan, selected
}

func idsOfIncidentTasks(tasks []*incidentTask) (ids []uuid.UUID) {
	for _, task := range tasks {
		ids = append(ids, task.ID)
	}
	return ids
}

// repairEffect is what an action announced and did.
type repairEffect struct {
	preview      bulk.Preview
	consequences []bulk.Consequence
	changed      []bulk.Result
	changes      []observedChange
	// notRetried counts the tasks that were edited, and whose retry was refused. secondCopies counts those that got a further copy.
	notRetried, secondCopies int
}

// apply previews and applies a plan while the worker stands still.
func (m *incident) apply(plan *bulk.Plan) (e repairEffect) {
	var err error
	e.preview, err = plan.Preview(m.t.Context(), 0, nil)
	NoError(m.t, err)
	e.consequences, err = plan.Consequences(m.t.Context())
	NoError(m.t, err)
	_, err = plan.Apply(m.t.Context(), bulk.Options{OnResult: func(r bulk.Result) error {
		if r.Outcome == bulk.Changed {
			e.changed = append(e.changed, r)
		} else {
			m.log("    %v is unchanged: %s %v", m.byID[r.ID], r.Reason, r.Err)
			if r.Err != nil && strings.Contains(r.Err.Error(), "was not retried") {
				e.notRetried++
			}
		}
		return nil
	}})
	NoError(m.t, err)
	for _, r := range e.changed {
		if r.Status == pgqueue.Running { // the preview assumes that cancelled handlers stop
			m.call(m.byID[r.ID], "pgqueue.snooze($2, $3, '0', $1)")
		}
	}
	e.changes = m.settle()
	return e
}

func (m *incident) checkPreview(e repairEffect) {
	if e.preview.Fit != len(e.changed) {
		m.t.Fatalf("preview: it announced %d tasks, but %d were changed", e.preview.Fit, len(e.changed))
	}
	m.checkConsequences(e)
}

// checkConsequences compares the announced consequences with what has happened to the tasks that the action did not report.
func (m *incident) checkConsequences(e repairEffect) {
	announced, happened := map[bulk.Kind]int{}, map[bulk.Kind]int{
		bulk.NotRetried: e.notRetried, bulk.SecondCopy: e.secondCopies, bulk.Stuck: m.countStuck(e),
	}
	maps.DeleteFunc(happened, func(_ bulk.Kind, n int) bool { return n == 0 })
	for _, c := range e.consequences {
		announced[c.Kind] = c.Count
	}
	for _, c := range e.changes {
		reported := func(r bulk.Result) bool { return r.ID == c.task.ID || r.CopyID != nil && *r.CopyID == c.task.ID }
		switch task := c.task; {
		case c.before.Status == "" && task.Name == "undo" && task.Status == pgqueue.Discarded: // copied, and then withdrawn
			happened[bulk.Discarded]++
		case slices.ContainsFunc(e.changed, reported):
		case c.before.Status == "":
			happened[bulk.FailureTask]++
		case !c.before.pending() && task.pending():
			happened[bulk.RunAgain]++
		case c.before.pending() && !task.pending():
			if happened[bulk.Discarded]++; task.Halts {
				happened[bulk.Halt]++
			}
		case c.before.blocked() && !task.blocked() && c.before.Suspended:
			happened[bulk.ParentWoken]++
		case c.before.blocked() && !task.blocked():
			happened[bulk.Start]++
		}
	}
	if !maps.Equal(announced, happened) {
		m.t.Fatalf("consequences: announced %v, but the counts by kind are %v", e.consequences, happened)
	}
}

// countStuck counts the revived tasks that need the success of a failed member.
func (m *incident) countStuck(e repairEffect) int {
	var revived []string
	for _, c := range e.changes {
		if c.before.Status != "" && !c.before.pending() && c.task.pending() {
			revived = append(revived, c.task.ID.String())
		}
	}
	return Value[int](m.t, m.Pool, `select count(distinct t.id) from pgqueue.task_live t
		join pgqueue.group_member g on g.namespace = t.namespace and g.group_id = t.id and g.state = 'FAILED'
		where t.namespace = $1 and t.id = any ($2::uuid[]) and 'group ' || t.id || ' success' = any (t.waits_for || t.also_waits_for)`, m.NS, revived)
}

func (m *incident) retry() {
	options := pgqueue.RetryOptions{
		IgnoreMembers: m.chance(10), StartOver: m.chance(20), IgnoreFailureTask: m.chance(40), IgnoreExpiry: m.chance(30),
	}
	plan, _ := m.plan(fmt.Sprintf("retry %+v", options), bulk.Retry(options))
	effect := m.apply(plan)
	for _, r := range effect.changed {
		m.byID[r.ID].retriedWith(options)
	}
	m.checkPreview(effect)
}

func (m *incident) end() {
	name := oneOf(m, "discard", "cancel", "force")
	plan, selected := m.plan(name, map[string]bulk.Action{"discard": bulk.Discard(), "cancel": bulk.Cancel(false), "force": bulk.Cancel(true)}[name])
	m.forcing = name == "force"
	defer func() { m.forcing = false }()
	if m.chance(50) {
		m.checkPreview(m.apply(plan))
		return
	}
	m.log("the worker claims after each result")
	blocked := slices.DeleteFunc(selected, func(task *incidentTask) bool { return !task.blocked() })
	ctx, interrupt := context.WithCancel(m.t.Context())
	defer interrupt()
	// OnResult runs in another goroutine, which must not fail the test. So it waits while this one claims.
	committed, claimed := make(chan struct{}), make(chan struct{})
	defer close(claimed)
	var err error
	go func() {
		defer close(committed)
		_, err = plan.Apply(ctx, bulk.Options{OnResult: func(bulk.Result) error {
			select {
			case committed <- struct{}{}:
				<-claimed
			case <-ctx.Done():
			}
			return nil
		}})
	}()
	for range committed {
		if m.claim(); m.chance(10) {
			interrupt()
		}
		claimed <- struct{}{}
	}
	if !errors.Is(err, context.Canceled) {
		NoError(m.t, err)
	}
	m.claim()
	for _, task := range blocked {
		if task.running() {
			m.t.Fatalf("ending: %s has started %v", name, task)
		}
	}
}

// adjust applies an action that must neither end, revive nor create a task.
func (m *incident) adjust() {
	actions := map[string]bulk.Action{
		"move":        bulk.Change(pgqueue.TaskChange{Queue: "other", Priority: new(m.random.IntN(10))}),
		"run now":     bulk.RunNow(0),
		"time out":    bulk.TimeOut("paid"),
		"delete step": bulk.DeleteStep("charge", false),
	}
	name := oneOf(m, slices.Sorted(maps.Keys(actions))...)
	plan, _ := m.plan(name, actions[name])
	effect := m.apply(plan)
	for _, r := range effect.changed {
		if name == "delete step" {
			m.byID[r.ID].stepSaved = false
		}
	}
	for _, c := range effect.changes {
		if c.before.Status != c.task.Status {
			m.t.Fatalf("%s: %v was %s and is %s", name, c.task, c.before.Status, c.task.Status)
		}
	}
}

func (m *incident) pause() {
	call := oneOf(m, "pause_tasks(task_name => 'order'", "pause_tasks(fairness_key => 'tenant:1'", "pause_queue('default'") + ", namespace => $1)"
	m.log("%s", call)
	m.exec("select pgqueue." + call)
}
