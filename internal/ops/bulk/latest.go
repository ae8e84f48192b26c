package bulk

import (
	"context"
	"slices"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// latestTasks has the LATEST tasks of a selection.
type latestTasks map[pgqueue.TaskID]pgqueue.LatestTask

func readLatest(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) (latestTasks, error) {
	found, err := c.ExplainLatest(ctx, ids)
	tasks := make(latestTasks, len(found))
	for _, t := range found {
		tasks[t.TaskID] = t
	}
	return tasks, err
}

// sort exchanges the places of the tasks of each key so that the newest payload is last. IDs do not tell that, because a copy has a new ID
// and an old payload.
func (l latestTasks) sort(ids []pgqueue.TaskID) {
	byKey := map[uuid.UUID][]pgqueue.TaskID{}
	for _, id := range ids {
		if t, found := l[id]; found {
			byKey[t.KeyHash] = append(byKey[t.KeyHash], id)
		}
	}
	sortWithinGroups(ids, byKey, func(a, b pgqueue.TaskID) int { return l[a].RequestedAt.Compare(l[b].RequestedAt) })
}

// outdatedRetries counts the unsuccessful tasks that a newer one has overtaken. A retry runs them even if that one is pending or selected.
func (l latestTasks) outdatedRetries() (n int) {
	for _, t := range l {
		if t.NewerID != nil && slices.Contains(statuses(pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded), t.Status) {
			n++
		}
	}
	return n
}

// outdatedCopies counts the tasks whose copy or import would run after a newer payload, because that has finished and is not selected.
func (l latestTasks) outdatedCopies() (n int) {
	for _, t := range l {
		if t.NewerID == nil || t.NewerStatus == pgqueue.Ready || t.NewerStatus == pgqueue.Running {
			continue
		}
		if _, selected := l[*t.NewerID]; !selected {
			n++
		}
	}
	return n
}

// Outdated counts the LATEST tasks whose copy or import runs an older payload than another task with the key already has.
func Outdated(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) (int, error) {
	latest, err := readLatest(ctx, c, ids)
	return latest.outdatedCopies(), err
}
