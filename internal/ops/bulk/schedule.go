package bulk

import (
	"cmp"
	"context"
	"slices"

	"github.com/pgqueue/pgqueue/internal/ops/waitgraph"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// effect is what an action does to the waits between tasks. It decides the order of the calls, and the consequences.
type effect int

const (
	keepsWaits effect = iota
	ends
	revives
	resumes // revives only FAILED and LOST tasks, without options
)

// schedule divides the tasks into rounds. Apply calls it, because the waits can change while the operator reads the preview.
func (p *Plan) schedule(ctx context.Context, ids []pgqueue.TaskID) error {
	switch {
	case p.action.effect == keepsWaits || len(p.ids) < 2:
		return nil
	case p.action.effect == ends:
		return p.scheduleEnding(ctx, ids)
	}
	graph, err := waitgraph.Load(ctx, p.client, ids, func(*waitgraph.Node) error { return nil })
	if err != nil {
		return err
	}
	p.reviving = graph.Reviving(p.ignoresMembers)
	p.setRounds(ids, p.reviving.Order, func(pgqueue.TaskID) int { return 0 })
	return nil
}

// scheduleEnding puts the tasks that wait for others first. Of the rest, those that are blocked come first and those that are running last,
// because each can free a resource key or a worker for the kind before it.
func (p *Plan) scheduleEnding(ctx context.Context, ids []pgqueue.TaskID) error {
	shift := map[pgqueue.TaskID]int8{}
	graph, err := waitgraph.Load(ctx, p.client, ids, func(n *waitgraph.Node) error {
		if n.Status == pgqueue.Running {
			shift[n.TaskID] = 1
		} else if len(n.WaitsFor) > 0 {
			shift[n.TaskID] = -1
		}
		return nil
	})
	if err != nil {
		return err
	}
	p.ending = graph.Ending()
	var last int
	for _, round := range p.ending.Round {
		last = max(last, round)
	}
	p.setRounds(ids, p.ending.Order, func(id pgqueue.TaskID) int { return last + 2 + int(shift[id]) })
	return nil
}

// setRounds stores an order. The function unrelated returns the round of a task that the order omits.
func (p *Plan) setRounds(ids []pgqueue.TaskID, order waitgraph.Order, unrelated func(pgqueue.TaskID) int) {
	inCycle := map[pgqueue.TaskID]bool{}
	for _, cycles := range order.Cycles {
		for _, id := range slices.Concat(cycles...) {
			inCycle[id] = true
		}
	}
	p.rounds, p.cycles = nil, order.Cycles
	for _, id := range ids {
		round, related := order.Round[id]
		if !related {
			round = unrelated(id)
		}
		for len(p.rounds) <= round {
			p.rounds = append(p.rounds, nil)
		}
		if !inCycle[id] {
			p.rounds[round] = append(p.rounds[round], id)
		}
	}
}

// cycle applies the action to tasks that wait for each other. No order could keep one of them from starting, so an action that ends tasks
// takes the READY ones in one transaction.
func (r *run) cycle(ctx, calls context.Context, ids []pgqueue.TaskID) {
	done := map[pgqueue.TaskID]bool{}
	changed, err := r.plan.rejectChanged(calls, ids)
	r.err = cmp.Or(r.err, err)
	for _, result := range changed {
		done[result.ID] = true
		r.report(result)
	}
	if p := r.plan; p.ending != nil && len(changed) == 0 && !p.ending.Spares(ids[0]) && !r.stopped(ctx) {
		var results []Result
		results, r.err = doMatching(calls, ids, p.endTogether)
		for _, result := range results {
			done[result.ID] = true
			r.report(result)
		}
	}
	for _, id := range ids {
		if !done[id] {
			r.pass(ctx, calls, []pgqueue.TaskID{id}, false)
		}
	}
}

// endTogether discards those of the tasks that are READY in one transaction, and returns a result for each of those.
func (p *Plan) endTogether(ctx context.Context, ids []pgqueue.TaskID) (results []Result, _ error) {
	ended, err := p.client.DiscardMany(ctx, ids, p.cancels)
	for _, id := range ended {
		results = append(results, Result{ID: id, Status: pgqueue.Discarded})
	}
	return results, err
}

// spare reports a task as skipped, and returns true, if handling it could start a selected task that the action has failed to end or change.
func (r *run) spare(id pgqueue.TaskID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch p := r.plan; {
	case p.ending != nil && p.ending.Spares(id):
		r.report(Result{ID: id, Outcome: Skipped, Reason: "a task that waits for it could not be ended"})
	case p.reviving != nil && !r.changingWaiting && p.reviving.Spares(id):
		r.report(Result{ID: id, Outcome: Skipped, Reason: heldReason})
	default:
		return false
	}
	return true
}

// applyInInputOrder is Apply for Options.InputOrder.
func (p *Plan) applyInInputOrder(ctx context.Context, o Options) (Totals, error) {
	report, results := o.OnResult, map[pgqueue.TaskID][]Result{}
	o.InputOrder, o.OnResult = false, func(r Result) error {
		results[r.ID] = append(results[r.ID], r)
		return nil
	}
	totals, err := p.Apply(ctx, o)
	for _, id := range p.ids {
		if own := results[id]; len(own) > 0 {
			results[id], err = own[1:], cmp.Or(err, report(own[0]))
		}
	}
	return totals, err
}
