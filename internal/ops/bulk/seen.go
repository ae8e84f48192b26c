package bulk

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// Seen has the hash of each task's payload at the time of a preview. A LATEST request or another operator can change a payload while the
// preview is open, and the task is then no longer the one that was confirmed.
type Seen map[pgqueue.TaskID][]byte

// See reads the hashes. Call it before reading what the preview shows.
func See(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) (Seen, error) {
	tasks, err := c.Payloads(ctx, ids, true)
	seen := make(Seen, len(tasks))
	for _, t := range tasks {
		seen[t.TaskID] = t.Hash
	}
	return seen, err
}

// Changed returns those of the tasks that were seen with another payload.
func (s Seen) Changed(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) (changed []pgqueue.TaskID, err error) {
	if len(s) == 0 {
		return nil, nil
	}
	tasks, err := c.Payloads(ctx, ids, true)
	for _, t := range tasks {
		if hash, found := s[t.TaskID]; found && !bytes.Equal(hash, t.Hash) {
			changed = append(changed, t.TaskID)
		}
	}
	return changed, err
}

// rejectChanged returns a result for each task whose payload has changed, unless the database checks that, or a retry skips the task.
func (p *Plan) rejectChanged(ctx context.Context, ids []pgqueue.TaskID) (results []Result, err error) {
	if p.action.edit != nil || p.action.effect == revives && p.SkipReason(ids[0]) != "" {
		return nil, nil
	}
	changed, err := p.seen.Changed(ctx, p.client, ids)
	for _, id := range changed {
		results = append(results, rejectedResult(id, fmt.Errorf("the payload of task %s has changed since the preview", id)))
	}
	return results, err
}

// doSeen calls p.do for the tasks that still have their payloads.
func (p *Plan) doSeen(ctx context.Context, ids []pgqueue.TaskID) ([]Result, error) {
	rejected, err := p.rejectChanged(ctx, ids)
	ids = slices.DeleteFunc(slices.Clone(ids), func(id pgqueue.TaskID) bool {
		return slices.ContainsFunc(rejected, func(r Result) bool { return r.ID == id })
	})
	if err != nil || len(ids) == 0 {
		return rejected, err
	}
	results, err := doMatching(ctx, ids, p.do)
	return append(rejected, results...), err
}
