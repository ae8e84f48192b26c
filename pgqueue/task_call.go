package pgqueue

import (
	"context"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// taskCall runs one statement about a task that w is running. It needs no free connection in the client's pool.
//
// Every such call that is not part of a handler's transaction goes through here: progress, usage, Task.Failure, steps and their errors,
// sleeps, waits and children.
func taskCall[T any](ctx context.Context, w *Worker, f func(db gen.DB) (T, error)) (result T, err error) {
	err = w.db.DoForTask(ctx, min(time.Second, w.callTimeout()/4), func(db gen.DB) (err error) {
		result, err = f(db)
		return err
	})
	return result, wrap(err)
}
