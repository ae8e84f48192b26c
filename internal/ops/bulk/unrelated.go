package bulk

import (
	"cmp"
	"context"
	"slices"

	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// setBased is a database call that changes those of many tasks whose order does not matter, and that no other transaction has locked.
type setBased struct {
	// call returns the tasks that it has changed.
	call func(context.Context, []pgqueue.TaskID) ([]pgqueue.TaskID, error)
	// status is their status afterwards.
	status pgqueue.TaskStatus
}

// discardUnrelated returns the set-based call of an action that ends the tasks with these statuses.
func (p *Plan) discardUnrelated(from ...pgqueue.TaskStatus) *setBased {
	return &setBased{status: pgqueue.Discarded, call: func(ctx context.Context, ids []pgqueue.TaskID) ([]pgqueue.TaskID, error) {
		return p.client.DiscardUnrelated(ctx, ids, from, p.cancels)
	}}
}

// changeUnrelated begins an action with its set-based call, if it has one, and returns the tasks that are left to single calls. Only those
// calls report why a task cannot be changed. The chunks run one after another, for the reason that inChunks gives.
func (r *run) changeUnrelated(ctx, calls context.Context) []pgqueue.TaskID {
	p := r.plan
	if p.many == nil {
		return p.ids
	}
	changed := map[pgqueue.TaskID]bool{}
	for chunk := range slices.Chunk(p.unskipped(), repairChunkSize) {
		r.changeChunk(ctx, calls, chunk, changed)
	}
	return slices.DeleteFunc(slices.Clone(p.ids), func(id pgqueue.TaskID) bool {
		done := changed[id]
		delete(changed, id) // a repeated ID gets a result of its own
		return done
	})
}

// changeChunk reports the tasks that it changes, and adds them to changed. If the database rejects the call, for example because an open
// transaction is enqueueing one of the keys, it tries each half, so that only the task at fault is left.
func (r *run) changeChunk(ctx, calls context.Context, ids []pgqueue.TaskID, changed map[pgqueue.TaskID]bool) {
	if r.stopped(ctx) {
		return
	}
	p := r.plan
	stale, err := p.seen.Changed(calls, p.client, ids)
	var done []pgqueue.TaskID
	if err == nil {
		done, err = p.many.call(calls, slices.DeleteFunc(slices.Clone(ids), func(id pgqueue.TaskID) bool { return slices.Contains(stale, id) }))
	}
	if conn.Denied(err) { // a role with manual grants may still be allowed the single calls
		return
	}
	for _, id := range done {
		changed[id] = true
		r.report(Result{ID: id, Status: p.many.status, SupersededBy: p.superseded[id]})
	}
	if err == nil || !IsRejection(err) {
		r.err = cmp.Or(r.err, err)
	} else if half := len(ids) / 2; half > 0 {
		r.changeChunk(ctx, calls, ids[:half], changed)
		r.changeChunk(ctx, calls, ids[half:], changed)
	}
}
