package pgqueue

import (
	"context"

	"github.com/pgqueue/pgqueue/gen"
)

// unhandledTasksLogger returns a function that warns about tasks that wait in this worker's queues, but for which this worker has no
// handler. It warns once per task type and queue.
func (w *Worker) unhandledTasksLogger() func(ctx context.Context) error {
	logged := make(map[gen.UnhandledType]bool)
	return func(ctx context.Context) error {
		held := w.leases.forClaims()
		if held == nil || w.db.Lag() > 0 { // on a slow server, the tasks of all types wait
			return nil
		}
		types, err := workerCall(ctx, w, func(db gen.DB) ([]gen.UnhandledType, error) {
			return gen.ListUnhandled(ctx, db, gen.ListUnhandledParams{LeaseID: held.id, Namespace: &w.client.namespace})
		})
		for _, t := range types {
			if !logged[t] {
				logged[t] = true
				w.log.Warn("tasks of this type wait for another worker: this one has no handler for them", "name", t.TaskName, "queue", t.Queue)
			}
		}
		return err
	}
}
