package bulk

import (
	"context"
	"errors"
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// Edit changes the payloads of tasks in place. The retry argument has the same effect as [SignalOptions.Retry]. It also applies to a task
// that halts its sequence, since handlers discard bad payloads, and to one that has the payload already, so that repeating an interrupted
// action completes it.
func Edit(edit pgqueue.PayloadEdit, retry bool) Action {
	check := func(ctx context.Context, c *pgqueue.Client) error {
		_, err := c.EditTask(ctx, pgqueue.TaskID{}, edit)
		return argumentError(err)
	}
	plan := func(ctx context.Context, p *Plan) error {
		p.resumesHalting = true
		if p.action.EditsPayloads() { // a provisional action does not
			p.play = func(ctx context.Context, r *rehearsed) error { return p.rehearseEdits(ctx, r, edit) }
		}
		p.each(func(ctx context.Context, id pgqueue.TaskID) (Result, error) { return p.edit(ctx, id, edit) })
		return p.refuseOversized(ctx, func(task []pgqueue.TaskID) (*string, error) {
			explained, err := p.client.ExplainEdits(ctx, task, edit)
			if len(explained) == 0 {
				return nil, err
			}
			return explained[0].Refusal, err
		})
	}
	return Action{From: idleStatuses(), Default: failingStates(), effect: resumesIf(retry), resumable: true, edit: &edit, check: check, plan: plan}
}

const samePayloadReason = "it already has this payload"

func (p *Plan) edit(ctx context.Context, id pgqueue.TaskID, edit pgqueue.PayloadEdit) (Result, error) {
	stored, _ := p.postponed.LoadAndDelete(id)
	r, edited := stored.(Result)
	if !edited {
		edit.OldPayloadHash = p.seen[id]
		changed, err := p.client.EditTask(ctx, id, edit)
		if !changed {
			r.Outcome, r.Reason = Unchanged, samePayloadReason
		}
		if err != nil || p.action.effect != resumes {
			return r, err
		}
		if n := p.reviving.Waiting(id); n != nil && !p.passesOver(n) {
			r.ID, r.postponed = id, true
			p.postponed.Store(id, r)
			return r, nil
		}
	}
	r, err := p.resume(ctx, id, r, "the payload was edited")
	if r.postponed = false; r.Resumed {
		r.Outcome, r.Reason = Changed, ""
	}
	return r, err
}

func (p *Plan) rehearseEdits(ctx context.Context, r *rehearsed, edit pgqueue.PayloadEdit) error {
	for page := range slices.Chunk(p.ids, repairChunkSize) {
		explained, err := p.client.ExplainEdits(ctx, page, edit)
		if err != nil {
			return err
		}
		for _, e := range explained {
			if e.Reason != nil {
				r.refused.add(e.TaskID, *e.Reason)
			} else if e.Unchanged && p.action.effect != resumes {
				r.refused.add(e.TaskID, samePayloadReason)
			}
		}
	}
	return nil
}

// argumentError interprets the error of a call for the zero ID, which no task has. The repairs check their arguments before
// they look for the task, so ErrUnknownTask means that the arguments are valid.
func argumentError(err error) error {
	if errors.Is(err, pgqueue.ErrUnknownTask) {
		return nil
	}
	return err
}
