package pgqueueprom

import "github.com/prometheus/client_golang/prometheus"

var sources = []source{
	newSource(func(s *scrape) []startable { return s.startable }, []string{"namespace", "queue"},
		func(r startable) []string { return []string{r.namespace, r.queue} },
		gauge("startable_tasks", "Tasks that workers could start now, up to 1000", func(r startable) int64 { return r.tasks })),

	newSource(func(s *scrape) []int64 { return s.stuck }, nil, func(int64) []string { return nil },
		gauge("stuck_handlers", "Tasks still running after their timeout or cancellation", func(n int64) int64 { return n })),

	newSource(func(s *scrape) []findings { return s.findings }, []string{"check_name", "severity"},
		func(r findings) []string { return []string{r.check, string(r.severity)} },
		gauge("diagnose_findings", "Findings of pgqueue.diagnose, by check and severity", func(r findings) int64 { return r.count })),

	newSource(func(s *scrape) []queue { return s.queues }, []string{"namespace", "queue"},
		func(r queue) []string { return []string{r.Namespace, r.Queue} },
		gauge("ready_tasks", "READY tasks that are due", func(r queue) int64 { return r.ReadyTasks }),
		gauge("kept_back_tasks", "Due tasks that wait for a resource key", func(r queue) int64 { return r.KeptBackTasks }),
		gauge("scheduled_tasks", "Tasks that are not due yet, including retries", func(r queue) int64 { return r.ScheduledTasks }),
		gauge("running_tasks", "RUNNING tasks", func(r queue) int64 { return r.RunningTasks }),
		gauge("successful_tasks", "SUCCESSFUL tasks that are still kept", func(r queue) int64 { return r.SuccessfulTasks }),
		gauge("failed_tasks", "FAILED tasks that are still kept", func(r queue) int64 { return r.FailedTasks }),
		gauge("lost_tasks", "LOST tasks that are still kept", func(r queue) int64 { return r.LostTasks }),
		gauge("discarded_tasks", "DISCARDED tasks that are still kept", func(r queue) int64 { return r.DiscardedTasks }),
		gauge("settled_last_minute", "Tasks that finished in the last minute", func(r queue) int64 { return r.SettledLastMinute }),
		gauge("failed_last_minute", "Tasks that became FAILED or LOST in the last minute", func(r queue) int64 { return r.FailedLastMinute }),
		gauge("oldest_ready_seconds", "How long the oldest claimable task has been due", func(r queue) float64 { return r.OldestReadySeconds }),
		gauge("paused", "1 while the queue is paused", func(r queue) int64 { return r.Paused }),
		gauge("workers", "Live workers in the namespace", func(r queue) int64 { return r.Workers }),
		gauge("expired_leases", "Expired leases in the namespace that have not been reclaimed", func(r queue) int64 { return r.ExpiredLeases })),

	newSource(func(s *scrape) []counters { return s.counters }, []string{"namespace", "queue", "task_name"},
		func(r counters) []string { return []string{*r.Namespace, *r.Queue, *r.TaskName} },
		counter("tasks_successful_total", "Tasks that finished as SUCCESSFUL", func(r counters) int64 { return *r.SuccessfulTotal }),
		counter("tasks_failed_total", "Tasks that finished as FAILED", func(r counters) int64 { return *r.FailedTotal }),
		counter("tasks_lost_total", "Tasks that finished as LOST", func(r counters) int64 { return *r.LostTotal }),
		counter("tasks_discarded_total", "Pending tasks that were discarded or cancelled", func(r counters) int64 { return *r.DiscardedTotal }),
		counter("tasks_timed_total", "Finished tasks that had started", func(r counters) int64 { return *r.TimedTotal }),
		counter("tasks_waited_seconds_total", "Time from being due to the start of the last attempt",
			func(r counters) float64 { return *r.WaitedSecondsTotal }),
		counter("tasks_ran_seconds_total", "Run time of the last attempts", func(r counters) float64 { return *r.RanSecondsTotal })),
}

// source is a group of metrics that are read together, and so are present or missing together.
type source struct {
	descs   []*prometheus.Desc
	metrics func(*scrape) ([]prometheus.Metric, error)
}

// column is a metric with one sample for each row of a source.
type column[Row any] struct {
	name, help string
	kind       prometheus.ValueType
	value      func(Row) float64
}

func gauge[Row any, N int64 | float64](name, help string, value func(Row) N) column[Row] {
	return column[Row]{name, help, prometheus.GaugeValue, func(r Row) float64 { return float64(value(r)) }}
}

func counter[Row any, N int64 | float64](name, help string, value func(Row) N) column[Row] {
	c := gauge(name, help, value)
	c.kind = prometheus.CounterValue
	return c
}

func newSource[Row any](rowsOf func(*scrape) []Row, labels []string, labelValues func(Row) []string,
	columns ...column[Row],
) source {
	var descs []*prometheus.Desc
	for _, c := range columns {
		descs = append(descs, prometheus.NewDesc("pgqueue_"+c.name, c.help, labels, nil))
	}
	return source{descs, func(s *scrape) ([]prometheus.Metric, error) {
		rows := rowsOf(s)
		metrics := make([]prometheus.Metric, 0, len(rows)*len(columns))
		for _, row := range rows {
			values := labelValues(row)
			for i, c := range columns {
				metric, err := prometheus.NewConstMetric(descs[i], c.kind, c.value(row), values...)
				if err != nil {
					return nil, err
				}
				metrics = append(metrics, metric)
			}
		}
		return metrics, nil
	}}
}
