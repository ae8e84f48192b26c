package bulk

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/internal/ops/waitgraph"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const maxConsequenceExamples = 100

// Kind is a kind of Consequence.
type Kind int

// The kinds of Consequence, in the order in which previews list them.
const (
	Start       Kind = iota // other tasks lose their last wait for a task; a delay, pause or limit still applies
	RunAgain                // other tasks are revived with a member
	Doubled                 // some of those have the active key of another task
	Discarded               // other tasks needed an ended member, or are the failure tasks of retried ones
	Halt                    // some of those halt their sequences
	ParentWoken             // parents stop waiting for their children
	FailureTask             // tasks get a failure task, whose type is the one that is counted
	Stuck                   // revived tasks need a member that stays unsuccessful
	SecondCopy              // selected tasks have a copy already
	NotRetried              // selected tasks are changed, but their retry is refused
	Refused                 // selected tasks need other arguments; see Action.Provisional
	Unserved                // tasks go where no live worker would run them
)

// phrases has the singular and the plural sentence of each kind, after the count.
var phrases = map[Kind][2]string{
	Start:    {"other task will stop waiting and can start", "other tasks will stop waiting and can start"},
	RunAgain: {"discarded dependent task will run again", "discarded dependent tasks will run again"},
	Doubled: {
		"dependent task will be revived with its member, and duplicate another task with its active key",
		"dependent tasks will be revived with their members, and duplicate other tasks with their active keys",
	},
	Discarded:   {"other task will be discarded", "other tasks will be discarded"},
	Halt:        {"of those will halt its sequence", "of those will halt their sequences"},
	ParentWoken: {"parent will resume and see a discarded child", "parents will resume and see a discarded child"},
	FailureTask: {"failure task will be enqueued", "failure tasks will be enqueued"},
	Stuck: {
		"task needs a member that did not succeed, and will stay blocked or be discarded again unless you retry that too",
		"tasks need members that did not succeed, and will stay blocked or be discarded again unless you retry those too",
	},
	SecondCopy: {"task was copied before, and its work may be done twice", "tasks were copied before, and their work may be done twice"},
	NotRetried: {"task will not be retried", "tasks will not be retried"},
	Refused:    {"task will be refused as it is", "tasks will be refused as they are"},
	Unserved:   {"task will be in a queue where no live worker handles its type", "tasks will be in a queue where no live worker handles their type"},
}

// Consequence is something that an action causes besides its change to the selected tasks.
type Consequence struct {
	Kind  Kind
	Count int
	// Types breaks Count down by task type.
	Types map[string]int
	// Examples are the first of the tasks.
	Examples []pgqueue.TaskID

	// reasons is set for Refused and NotRetried.
	reasons []string
	// unknownQueue is set for Unserved if no worker serves the destination at all.
	unknownQueue string
}

// String describes the consequence in a sentence without a period. It contains users' text.
func (c Consequence) String() string {
	if c.unknownQueue != "" {
		return fmt.Sprintf("no live worker declares queue %q; check the name", c.unknownQueue)
	}
	const shown = 3
	names := slices.SortedFunc(maps.Keys(c.Types), func(a, b string) int { return cmp.Or(c.Types[b]-c.Types[a], cmp.Compare(a, b)) })
	if len(names) > 1 {
		for i, name := range names {
			names[i] = fmt.Sprintf("%s (%d)", name, c.Types[name])
		}
	}
	if len(names) > shown+1 {
		names = append(names[:shown], fmt.Sprintf("%d other types", len(names)-shown))
	}
	text := fmt.Sprintf("%d %s: %s", c.Count, phrases[c.Kind][min(c.Count-1, 1)], strings.Join(names, ", "))
	return strings.Join(append([]string{text}, c.reasons...), "; ")
}

// forecast collects consequences.
type forecast struct {
	rehearsed

	kinds [Unserved + 1]Consequence
}

func (f *forecast) add(kind Kind, id pgqueue.TaskID, typeName string) {
	c := &f.kinds[kind]
	if c.Count++; c.Count == 1 {
		c.Kind, c.Types = kind, map[string]int{}
	}
	if c.Types[typeName]++; c.Count <= maxConsequenceExamples {
		c.Examples = append(c.Examples, id)
	}
}

func (f *forecast) addAll(kind Kind, tasks []*waitgraph.Node) {
	for _, n := range tasks {
		f.add(kind, n.TaskID, n.Name)
	}
}

func (f *forecast) addFailureTask(discarded *waitgraph.Node) {
	if discarded.OnDiscard != nil {
		f.add(FailureTask, discarded.TaskID, *discarded.OnDiscard)
	}
}

func (f *forecast) addAftermath(after waitgraph.Aftermath) {
	f.addAll(Start, slices.DeleteFunc(after.Released, func(n *waitgraph.Node) (reordered bool) {
		if n.SequenceKey != nil {
			_, reordered = f.reordered[*n.SequenceKey] // then predictMoves knows which task starts
		}
		return reordered
	}))
	f.addAll(ParentWoken, after.Woken)
	f.addAll(Discarded, after.Discarded)
	f.addAll(Halt, after.Halting)
	for _, n := range after.Discarded {
		f.addFailureTask(n)
	}
}

func (p *Plan) forecast(ctx context.Context, parts ...func(context.Context, *forecast) error) ([]Consequence, error) {
	var f forecast
	for _, predict := range parts {
		if err := predict(ctx, &f); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(f.kinds[:], func(c Consequence) bool { return c.Count == 0 }), nil
}

// Consequences predicts what the action causes, once cancelled handlers have stopped and maintenance has caught up. It changes nothing.
func (p *Plan) Consequences(ctx context.Context) ([]Consequence, error) {
	return p.forecast(ctx, p.predictMoves, p.predictWaits, p.predict, p.predictUnserved)
}

// predictMoves comes first, because the other parts leave out the tasks that the rehearsal refuses.
func (p *Plan) predictMoves(ctx context.Context, f *forecast) error {
	r, err := p.rehearse(ctx)
	if err != nil {
		return err
	}
	f.rehearsed = *r
	for _, key := range slices.Sorted(maps.Keys(r.reordered)) {
		if n := r.reordered[key]; n != nil {
			f.add(Start, n.TaskID, n.Name)
		}
	}
	if err := p.addRefusals(ctx, f, NotRetried, r.notRetried); err != nil || !p.action.Provisional {
		return err
	}
	return p.addRefusals(ctx, f, Refused, r.refused)
}

func (p *Plan) addRefusals(ctx context.Context, f *forecast, kind Kind, r refusals) error {
	f.kinds[kind].reasons = r.reasons
	return Summaries(ctx, p.client, oldestFirst(slices.Collect(maps.Keys(r.index))), func(tasks []pgqueue.TaskSummary) error {
		for _, t := range tasks {
			f.add(kind, t.ID, t.Name)
		}
		return nil
	})
}

func (p *Plan) acceptsNode(ctx context.Context, n *waitgraph.Node) (bool, error) {
	reason, err := p.refusal(ctx, pgqueue.TaskSummary{ID: n.TaskID, Name: n.Name, Status: n.Status})
	return reason == "", err
}

func (p *Plan) predictWaits(ctx context.Context, f *forecast) error {
	if p.action.effect == keepsWaits {
		return nil
	}
	var changed []*waitgraph.Node
	graph, err := waitgraph.Load(ctx, p.client, oldestFirst(p.ids), func(n *waitgraph.Node) error {
		fit, err := p.acceptsNode(ctx, n)
		if fit && n.Related() && !f.stays(n.TaskID) && !p.passesOver(n) {
			changed = append(changed, n)
		}
		if fit && p.action.effect == ends {
			f.addFailureTask(n)
		}
		return err
	})
	if err != nil {
		return err
	}
	if p.action.effect != ends {
		return p.predictRevivals(ctx, f, graph, changed)
	}
	f.addAftermath(graph.AfterEnding(changed))
	return nil
}

// revivable returns a function that tells whether one of these tasks or their dependents can be retried without options.
func (p *Plan) revivable(ctx context.Context, retried []*waitgraph.Node) (func(*waitgraph.Node) bool, error) {
	var ids []pgqueue.TaskID
	for _, n := range slices.Concat(retried, waitgraph.RevivedWith(retried, func(*waitgraph.Node) bool { return true })) {
		if n.FailureTask() != nil {
			ids = append(ids, n.TaskID)
		}
	}
	links, err := p.client.FailureLinks(ctx, ids)
	if err != nil {
		return nil, err
	}
	compensated := map[pgqueue.TaskID]bool{}
	for _, link := range links {
		compensated[link.TaskID] = link.FailureTaskStarted
	}
	return func(n *waitgraph.Node) bool { return !n.PastExpiry && !compensated[n.TaskID] }, nil
}

func (p *Plan) predictRevivals(ctx context.Context, f *forecast, graph *waitgraph.Graph, retried []*waitgraph.Node) error {
	revivable, err := p.revivable(ctx, retried)
	if err != nil {
		return err
	}
	dependents := waitgraph.RevivedWith(retried, revivable)
	f.addAll(RunAgain, dependents)
	if err := p.predictDoubled(ctx, f, dependents); err != nil {
		return err
	}
	revived := slices.Concat(retried, dependents)
	if p.ignoresMembers {
		f.addAll(Stuck, waitgraph.Stuck(dependents, revived))
	} else {
		f.addAll(Stuck, waitgraph.Stuck(revived, revived))
	}
	if p.action.effect == keepsWaits {
		retried = nil // copies stand in for these tasks, whose failure tasks stay
	}
	var discarded []*waitgraph.Node
	withdrawn := map[*waitgraph.Node]bool{}
	for _, n := range slices.Concat(retried, dependents) {
		for n = n.FailureTask(); n != nil && !withdrawn[n]; n = n.FailureTask() {
			if withdrawn[n] = true; n.Status == pgqueue.Ready {
				discarded = append(discarded, n)
			}
		}
	}
	f.addAll(Discarded, discarded)
	f.addAftermath(graph.AfterEnding(discarded)) // a copy waits for the failure task of its original
	return nil
}
