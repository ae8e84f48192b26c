package gen

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// Metrics is a row of the view pgqueue.metrics, whose columns are documented in docs/reference/sql.md.
type Metrics struct {
	Namespace, Queue                                        string
	ReadyTasks, KeptBackTasks, ScheduledTasks, RunningTasks int64
	SuccessfulTasks, FailedTasks, LostTasks, DiscardedTasks int64
	SettledLastMinute, FailedLastMinute                     int64
	OldestReadySeconds                                      float64
	Paused, Workers, ExpiredLeases                          int64
}

// ReadMetrics reads the view pgqueue.metrics, which covers all namespaces.
func ReadMetrics(ctx context.Context, db DB) ([]Metrics, error) {
	rows, err := db.Query(ctx, "select * from pgqueue.metrics")
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowToStructByName[Metrics])
}

// MetricsWithTypes is a row of the view pgqueue.metrics_with_types.
type MetricsWithTypes struct {
	Metrics
	// TaskNames are the types of the queue's tasks that are pending or not yet archived.
	TaskNames []string
}

// ReadMetricsWithTypes reads the view pgqueue.metrics_with_types, which covers all namespaces.
func ReadMetricsWithTypes(ctx context.Context, db DB) ([]MetricsWithTypes, error) {
	rows, err := db.Query(ctx, "select * from pgqueue.metrics_with_types")
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowToStructByName[MetricsWithTypes])
}
