package bulk

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// exportPageSize is the number of tasks that Export reads per call. It is small because each payload can be 1 MiB.
const exportPageSize = 100

// Export writes one line of JSON per task, in the format that "pgqueue enqueue --ndjson" reads, and returns the number of lines. It sorts
// the tasks with exportOrder, and omits those that no longer exist. Each write to w consists of whole lines. progress, if not nil, is
// called with the number of tasks written so far.
func Export(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, w io.Writer, progress func(done int)) (written int, err error) {
	if ids, err = exportOrder(ctx, c, ids); err != nil {
		return 0, err
	}
	var lines bytes.Buffer
	for page := range slices.Chunk(ids, exportPageSize) {
		tasks, err := c.ExportTasks(ctx, page)
		if err != nil {
			return written, err
		}
		for _, t := range tasks {
			if err := json.Compact(&lines, t.Request); err != nil {
				return written, err
			}
			lines.WriteByte('\n')
		}
		if _, err := lines.WriteTo(w); err != nil {
			return written, err
		}
		written += len(tasks)
		if progress != nil {
			progress(written)
		}
	}
	return written, nil
}

// exportOrder returns the IDs oldest first, except that the tasks of each sequence are in sequence order, so that importing them recreates
// that order. Sorting by ID is not enough for this: IDs from the same millisecond are unordered, and a copy that has taken its original's
// position in a sequence has a newer ID than the tasks after it.
func exportOrder(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) ([]pgqueue.TaskID, error) {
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
