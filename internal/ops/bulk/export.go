package bulk

import (
	"bytes"
	"context"
	"io"
	"slices"

	"github.com/pgqueue/pgqueue/internal/jsonb"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// exportPageSize is the number of tasks that Export reads per call. It is small because each payload can be 1 MiB.
const exportPageSize = 100

// Export writes one line of JSON per task, in the format that "pgqueue enqueue --ndjson" reads, and returns the number of lines. It sorts
// the tasks with enqueueOrder, and omits those that no longer exist. Each write to w consists of whole lines. progress, if not nil, is
// called with the number of tasks written so far. allOrigins: see [pgqueue.Client.ExportTasksWithOrigin].
func Export(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, allOrigins bool, w io.Writer, progress func(done int),
) (written int, err error) {
	latest, err := readLatest(ctx, c, ids)
	if err != nil {
		return 0, err
	}
	if ids, _, err = enqueueOrder(ctx, c, ids, latest); err != nil {
		return 0, err
	}
	for page := range slices.Chunk(ids, exportPageSize) {
		tasks, err := c.ExportTasksWithOrigin(ctx, page, allOrigins)
		if err != nil {
			return written, err
		}
		var lines bytes.Buffer
		for _, t := range tasks {
			lines.Write(jsonb.Compact(t.Request))
			lines.WriteByte('\n')
		}
		if _, err := io.WriteString(w, jsonb.EscapeUnsafe(lines.String())); err != nil {
			return written, err
		}
		written += len(tasks)
		if progress != nil {
			progress(written)
		}
	}
	return written, nil
}
