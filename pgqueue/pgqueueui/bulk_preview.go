package pgqueueui

import (
	"context"
	"fmt"
	"slices"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// find is the first phase of a bulk action. It stores in b the IDs of the tasks that match b.filter and the preview of the action, or an
// error message.
func (s *Handler) find(b *bulkAction) {
	if err := s.findAndPreview(s.background.ctx, b); err != nil {
		b.locked(func() { b.Err = s.options.Explain(err) })
	}
}

func (s *Handler) findAndPreview(ctx context.Context, b *bulkAction) error {
	ids, err := bulk.Find(ctx, s.client, b.filter, bulk.MaxTasks+1, func(page bulk.Page) { b.locked(func() { b.Count = page.Total }) })
	if err != nil {
		return err
	} else if len(ids) > bulk.MaxTasks {
		return fmt.Errorf("%w. Search for one period at a time, oldest first", bulk.ErrTooMany)
	}
	unconfirmed, err := b.unconfirmed(false)
	if err != nil {
		return err
	}
	if ids, err = unconfirmed.Select(ctx, s.client, ids); err != nil {
		return err
	}
	signal := b.filter.AwaitedSignal
	if signal == "*" {
		signal = ""
	}
	return s.previewBulk(ctx, b, b.action, ids, signal)
}

// previewBulk stores the preview of these tasks in b, unless b has started.
func (s *Handler) previewBulk(ctx context.Context, b *bulkAction, what action, ids []pgqueue.TaskID, step string) error {
	unconfirmed, err := what.unconfirmed(false)
	if err != nil {
		return err
	}
	hashes, err := bulk.See(ctx, s.client, ids)
	if err != nil {
		return err
	}
	unconfirmed.JustSelected = true
	plan, err := bulk.Prepare(ctx, s.client, unconfirmed, ids)
	if err != nil {
		return err
	}
	found, err := plan.Preview(ctx, maxExamples, nil)
	if err != nil {
		return err
	}
	unfit := make(map[pgqueue.TaskID]bool, found.Unfit)
	for _, id := range found.UnfitIDs {
		unfit[id] = true
	}
	ids = slices.DeleteFunc(slices.Clone(ids), func(id pgqueue.TaskID) bool { return unfit[id] })
	p, err := s.preview(ctx, what, plan, ids, step)
	if err != nil {
		return err
	}
	p.ByType = found.Counts.Table()
	if len(ids) <= maxExamples {
		p.seen = s.seenValues(hashes)
	}
	b.locked(func() {
		if !b.Started {
			p.Why = b.Why
			b.preview, b.Examples, b.Unfit, b.ids, b.hashes, b.Counted = p, found.FitExamples, found.Reasons, ids, hashes, true
		}
	})
	return nil
}
