package bulk

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// exportPageSize is small because a payload can be 1 MiB.
const exportPageSize = 100

// Export writes one line of JSON per task, in the format of pgqueue enqueue --ndjson, and returns how many. It writes the oldest first, so
// that an import keeps their order, and omits tasks that no longer exist. Each write to w consists of whole lines. progress may be nil.
func Export(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, w io.Writer, progress func(done int)) (written int, err error) {
	var lines bytes.Buffer
	for page := range slices.Chunk(oldestFirst(ids), exportPageSize) {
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
