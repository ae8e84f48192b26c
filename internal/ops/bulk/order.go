package bulk

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// enqueueOrder returns the order in which to enqueue copies of the tasks ids: oldest first, except that the LATEST tasks of a key are in
// the order of their payloads, and the tasks of each sequence in sequence order.
// Sorting by ID is not enough for this: IDs from the same millisecond are unordered, and a copy that has taken its
// original's position in a sequence has a newer ID than the tasks after it.
//
// heads has the sequence key of each task that has the turn, and is ahead of another of the tasks.
func enqueueOrder(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, latest latestTasks,
) (_ []pgqueue.TaskID, heads map[pgqueue.TaskID]string, _ error) {
	ids, heads = oldestFirst(ids), map[pgqueue.TaskID]string{}
	latest.sort(ids)
	keyOf := map[pgqueue.TaskID]string{}
	numbers := map[pgqueue.TaskID]int64{}
	sequences := map[string][]pgqueue.TaskID{}
	for page := range slices.Chunk(ids, summaryPageSize) {
		tasks, err := c.WaitNodes(ctx, page)
		if err != nil {
			return nil, nil, err
		}
		for _, t := range tasks {
			if t.SequenceKey != nil && t.SequenceNumber != nil {
				keyOf[t.TaskID], numbers[t.TaskID] = *t.SequenceKey, *t.SequenceNumber
				sequences[*t.SequenceKey] = append(sequences[*t.SequenceKey], t.TaskID)
				if t.HasTurn {
					heads[t.TaskID] = *t.SequenceKey
				}
			}
		}
	}
	maps.DeleteFunc(heads, func(_ pgqueue.TaskID, key string) bool { return len(sequences[key]) == 1 })
	for _, tasks := range sequences {
		slices.SortStableFunc(tasks, func(a, b pgqueue.TaskID) int { return cmp.Compare(numbers[a], numbers[b]) })
	}
	for i, id := range ids {
		if key, found := keyOf[id]; found {
			ids[i], sequences[key] = sequences[key][0], sequences[key][1:]
		}
	}
	return ids, heads, nil
}
