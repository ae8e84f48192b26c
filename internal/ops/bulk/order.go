package bulk

import (
	"cmp"
	"context"
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// enqueueOrder returns the order in which to enqueue copies of the tasks ids: oldest first, except that the tasks of each sequence are in
// sequence order. Sorting by ID is not enough for this: IDs from the same millisecond are unordered, and a copy that has taken its
// original's position in a sequence has a newer ID than the tasks after it.
func enqueueOrder(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) ([]pgqueue.TaskID, error) {
	ids = oldestFirst(ids)
	positions, err := c.SequencePositions(ctx, ids)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(positions, func(a, b pgqueue.SequencePosition) int { return cmp.Compare(a.Number, b.Number) })
	keyOf := map[pgqueue.TaskID]string{}
	sequences := map[string][]pgqueue.TaskID{}
	for _, p := range positions {
		keyOf[p.TaskID] = p.SequenceKey
		sequences[p.SequenceKey] = append(sequences[p.SequenceKey], p.TaskID)
	}
	for i, id := range ids {
		if key, found := keyOf[id]; found {
			ids[i], sequences[key] = sequences[key][0], sequences[key][1:]
		}
	}
	return ids, nil
}
