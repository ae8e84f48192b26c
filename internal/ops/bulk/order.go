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
	numbers := map[pgqueue.TaskID]int64{}
	sequences := map[string][]pgqueue.TaskID{}
	for page := range slices.Chunk(ids, summaryPageSize) {
		tasks, err := c.WaitNodes(ctx, page)
		if err != nil {
			return nil, nil, err
		}
		for _, t := range tasks {
			if t.SequenceKey != nil && t.SequenceNumber != nil {
				numbers[t.TaskID] = *t.SequenceNumber
				sequences[*t.SequenceKey] = append(sequences[*t.SequenceKey], t.TaskID)
				if t.HasTurn {
					heads[t.TaskID] = *t.SequenceKey
				}
			}
		}
	}
	maps.DeleteFunc(heads, func(_ pgqueue.TaskID, key string) bool { return len(sequences[key]) == 1 })
	sortWithinGroups(ids, sequences, func(a, b pgqueue.TaskID) int { return cmp.Compare(numbers[a], numbers[b]) })
	return ids, heads, nil
}

// sortWithinGroups sorts the tasks of each group among the places that they have in ids. Other tasks keep theirs. It consumes groups.
func sortWithinGroups[K comparable](ids []pgqueue.TaskID, groups map[K][]pgqueue.TaskID, compare func(a, b pgqueue.TaskID) int) {
	groupOf := map[pgqueue.TaskID]K{}
	for key, tasks := range groups {
		slices.SortStableFunc(tasks, compare)
		for _, id := range tasks {
			groupOf[id] = key
		}
	}
	for i, id := range ids {
		if key, found := groupOf[id]; found {
			ids[i], groups[key] = groups[key][0], groups[key][1:]
		}
	}
}
