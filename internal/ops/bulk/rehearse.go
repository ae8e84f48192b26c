package bulk

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/internal/ops/retry"
	"github.com/pgqueue/pgqueue/internal/ops/waitgraph"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const behindReason = "it would be behind a suspended task that waits for it"

// rehearsed is the part of a preview that depends on the arguments or the order of the calls.
type rehearsed struct {
	// refused has the tasks that the action leaves as they are, and notRetried those that it changes but cannot resume.
	refused, notRetried refusals
	// reordered is the result of waitgraph.Rehearsal.Reordered.
	reordered map[string]*pgqueue.WaitNode
}

// rehearse plays the action in memory, once for each plan. Apply does not use the result.
func (p *Plan) rehearse(ctx context.Context) (*rehearsed, error) {
	if known := p.rehearsed.Load(); known != nil {
		return known, nil
	}
	r := &rehearsed{}
	var err error
	if p.play != nil {
		err = p.play(ctx, r)
	}
	if err == nil && (p.action.effect == revives || p.action.effect == resumes) {
		err = p.rehearseRetries(ctx, r)
	}
	if err == nil {
		p.rehearsed.Store(r)
	}
	return r, err
}

// refused reports whether a finished rehearsal has refused a task.
func (p *Plan) refused(id pgqueue.TaskID) bool {
	r := p.rehearsed.Load()
	return r != nil && r.refused.has(id)
}

func (p *Plan) rehearseRetries(ctx context.Context, r *rehearsed) error {
	var related []*waitgraph.Node
	var resumed []pgqueue.TaskID
	graph, err := waitgraph.Load(ctx, p.client, p.ids, func(n *waitgraph.Node) error {
		fit, err := p.acceptsNode(ctx, n)
		if !fit || p.passesOver(n) || r.refused.has(n.TaskID) {
			return err
		}
		if n.Related() {
			related = append(related, n)
		}
		if p.action.effect == resumes {
			resumed = append(resumed, n.TaskID)
		}
		return err
	})
	if err != nil {
		return err
	}
	order := graph.Reviving(p.ignoresMembers) // before Rehearse widens the graph, so that it is the order of Apply
	if err := p.rehearseResumes(ctx, r, order, resumed); err != nil || !graph.HasDependencies() {
		return err
	}
	revivable, err := p.revivable(ctx, related)
	if err != nil {
		return err
	}
	rehearsal, err := graph.Rehearse(ctx, p.client, revivable)
	if rehearsal == nil {
		return err
	}
	retried := map[pgqueue.TaskID]bool{}
	for _, n := range related {
		retried[n.TaskID] = !r.stays(n.TaskID)
	}
	p.playRetries(ctx, r, rehearsal, order, retried)
	return ctx.Err()
}

// stays reports whether a task keeps its status, although the action accepts that status.
func (r *rehearsed) stays(id pgqueue.TaskID) bool { return r.refused.has(id) || r.notRetried.has(id) }

// rehearseResumes finds those of the tasks that are held back by a refused change, or whose retry would need options.
func (p *Plan) rehearseResumes(ctx context.Context, r *rehearsed, order *waitgraph.Reviving, ids []pgqueue.TaskID) error {
	for id := range r.refused.index {
		order.Failed(id)
	}
	for page := range slices.Chunk(ids, repairChunkSize) {
		plan, err := retry.Prepare(ctx, p.client, page, pgqueue.RetryOptions{})
		if err != nil {
			return err
		}
		for _, id := range page {
			switch {
			case !order.Spares(id):
				r.notRetried.add(id, plan.Refusal(id, order.Spares))
			case order.Waiting(id) != nil:
				r.notRetried.add(id, heldReason)
			default:
				r.refused.add(id, heldReason)
			}
		}
	}
	return nil
}

func (p *Plan) playRetries(ctx context.Context, r *rehearsed, rehearsal *waitgraph.Rehearsal, order *waitgraph.Reviving, retried map[pgqueue.TaskID]bool) {
	refused := &r.refused
	if p.action.effect == resumes {
		refused = &r.notRetried
	}
	var calls Plan
	if calls.setRounds(p.ids, order.Order, func(pgqueue.TaskID) int { return 0 }); len(p.ids) < 2 {
		order = nil // as in schedule
	}
	for i, round := range calls.rounds {
		for _, id := range append(slices.Concat(calls.cycles[i]...), round...) {
			if ctx.Err() == nil && retried[id] && !rehearsal.Retry(id, p.ignoresMembers, order.Peers(id)) {
				refused.add(id, behindReason)
			}
		}
	}
	r.reordered = rehearsal.Reordered()
}

func (c *copying) rehearseCopies(ctx context.Context, r *rehearsed) error {
	if c.options.DiscardOriginal {
		return c.rehearseReplacements(ctx, r)
	}
	return explainCopies(ctx, c.client, c.rounds[0], &c.options, func(e pgqueue.CopyExplanation) {
		if e.Refusal != nil {
			r.refused.add(e.TaskID, *e.Refusal)
		}
	})
}

func (c *copying) rehearseReplacements(ctx context.Context, r *rehearsed) error {
	var related []*waitgraph.Node
	unfit := map[pgqueue.TaskID]bool{}
	graph, err := waitgraph.Load(ctx, c.client, c.rounds[0], func(n *waitgraph.Node) error {
		fit, err := c.acceptsNode(ctx, n)
		if !fit {
			unfit[n.TaskID] = true
		} else if n.Related() {
			related = append(related, n)
		}
		return err
	})
	if err != nil {
		return err
	}
	revivable, err := c.revivable(ctx, related)
	if err != nil {
		return err
	}
	rehearsal, err := graph.Rehearse(ctx, c.client, revivable)
	if err != nil {
		return err
	}
	keys := copyKeys{copying: c, taken: map[uuid.UUID]time.Time{}, replaced: map[pgqueue.TaskID]bool{}}
	err = explainCopies(ctx, c.client, c.rounds[0], &c.options, func(e pgqueue.CopyExplanation) {
		switch {
		case unfit[e.TaskID]:
		case e.Refusal != nil:
			r.refused.add(e.TaskID, *e.Refusal)
		case e.ContinuedBy != nil:
			r.refused.add(e.TaskID, copiedReason)
		case !keys.free(e):
			r.refused.add(e.TaskID, "another task or an earlier copy has the copy's key")
		case !rehearsal.Replace(e.TaskID, keys.sequence(e), takesOver(c.options, e)):
			r.refused.add(e.TaskID, behindReason)
		default:
			keys.take(e)
		}
	})
	r.reordered = rehearsal.Reordered()
	return err
}

// copyKeys records the keys that the earlier copies of a plan have taken, and their originals, which hold none any more.
type copyKeys struct {
	*copying

	// taken has the time of each key's payload. It is zero unless that is a LATEST payload which has kept its original's time.
	taken    map[uuid.UUID]time.Time
	replaced map[pgqueue.TaskID]bool
}

// latestCopy returns the original of a copy that is LATEST, whose active key is not among the explanation's.
func (k copyKeys) latestCopy(e pgqueue.CopyExplanation) (pgqueue.LatestTask, bool) {
	t, found := k.latest[e.TaskID]
	return t, found && !slices.Contains(e.KeyHashes, t.KeyHash)
}

func (k copyKeys) free(e pgqueue.CopyExplanation) bool {
	if t, latest := k.latestCopy(e); latest && !k.forced {
		if at, taken := k.taken[t.KeyHash]; taken && (at.IsZero() || !at.Before(t.RequestedAt)) {
			return false
		}
	}
	return !slices.ContainsFunc(e.KeyHashes, func(key uuid.UUID) bool { _, taken := k.taken[key]; return taken }) &&
		!slices.ContainsFunc(e.HolderIDs, func(id pgqueue.TaskID) bool { return !k.replaced[id] })
}

// sequence returns the sequence in which the copy takes a place. It takes none if it replaces the payload of an earlier copy.
func (k copyKeys) sequence(e pgqueue.CopyExplanation) *string {
	t, latest := k.latestCopy(e)
	if _, taken := k.taken[t.KeyHash]; latest && taken {
		return nil
	}
	return e.SequenceKey
}

func (k copyKeys) take(e pgqueue.CopyExplanation) {
	k.replaced[e.TaskID] = true
	for _, key := range e.KeyHashes {
		k.taken[key] = time.Time{}
	}
	if t, latest := k.latestCopy(e); latest {
		k.taken[t.KeyHash] = t.RequestedAt
	}
}
