package gen

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// MetricsWithTypes is a row of the view pgqueue.metrics_with_types, whose columns are documented in docs/reference/sql.md.
type MetricsWithTypes struct {
	Namespace, Queue                                        string
	ReadyTasks, KeptBackTasks, ScheduledTasks, RunningTasks int64
	SuccessfulTasks, FailedTasks, LostTasks, DiscardedTasks int64
	SettledLastMinute, FailedLastMinute                     int64
	OldestReadySeconds                                      float64
	Paused, Workers, ExpiredLeases                          int64
	// TaskNames are the types of the queue's tasks that are pending or not yet archived.
	TaskNames []string
}

// ReadMetricsWithTypes reads the view pgqueue.metrics_with_types, which covers all namespaces.
func ReadMetricsWithTypes(ctx context.Context, db DB) ([]MetricsWithTypes, error) {
	rows, err := db.Query(ctx, `select namespace, queue, ready_tasks, kept_back_tasks, scheduled_tasks, running_tasks, successful_tasks,
		failed_tasks, lost_tasks, discarded_tasks, settled_last_minute, failed_last_minute, oldest_ready_seconds, paused, workers,
		expired_leases, task_names
		from pgqueue.metrics_with_types`)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowToStructByName[MetricsWithTypes])
}
