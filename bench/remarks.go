package main

import (
	"fmt"
	"math"
	"strings"
)

// extraFormats lists, by workload, the entries of sample.Extra that the report shows, each with its format.
var extraFormats = map[string][][2]string{
	"drain": {{"settled_per_second", "%.0f/s up to the last completion"}},
	"latency": {
		{"p99_ms", "p99 %.2f ms"}, {"peer_p50_ms", "tuned River p50 %.2f ms"}, {"peer_p99_ms", "p99 %.2f ms (WAL and CPU average both)"},
		{"returned_p50_ms", "from the enqueue's return p50 %.2f ms"}, {"peer_returned_p50_ms", "tuned River %.2f ms"},
	},
	"resource-keys": {
		{"p50_ms", "p50 %.2f ms"}, {"p99_ms", "p99 %.2f ms"},
		{"most_in_a_second", "at most %.0f within a second"}, {"used", "%.2f of what the rate allows"},
	},
	"groups": {{"p99_ms", "p99 of a task of another queue %.1f ms"}},
	"timers": {{"p50_ms", "late by p50 %.1f ms"}, {"p99_ms", "p99 %.1f ms"}},
	"steady-state": {
		{"upper_quartile_rate", "upper quartile %.0f/s"}, {"p99_ms", "p99 %.0f ms"}, {"last_to_first_minute", "last minute / first %.2f"},
		{"table_mb", "tables %.0f MB"}, {"table_growth", "their peak in the last quarter / second %.2f"}, {"kept", "%.0f tasks kept"},
		{"retention_s", "retention %.0f s"}, {"pruning_lag_s", "pruning %.0f s behind"}, {"archiving_lag_s", "archiving %.0f s behind"},
		{"scrape_ms", "scrape %.0f ms"}, {"worker_peak_mb", "worker %.0f MB"},
	},
	"fairness":     {{"claims", "%.0f claims until it starts"}, {"share_error", "largest error of a share %.3f"}},
	"citus":        {{"coordinator_share", "coordinator's share %.3f"}},
	"live-traffic": {{"started_share", "the worker started %.2f of the tasks"}},
	"expiry":       {{"longest_wait_ms", "longest wait of a live task %.0f ms"}},
	"end-to-end":   {{"settled_per_second", "%.0f/s up to the last completion"}},
}

// baselines lists, by workload, the rows that show pgqueue without the measured feature. The other rows of a table are compared with the
// last of these that it has.
var baselines = map[string][]string{
	"resource-keys":  {pgqueueName},
	"groups":         {pgqueueName},
	"fairness":       {pgqueueName},
	"steps":          {pgqueueName + baselineSuffix},
	"citus":          {oneServer},
	"key-snapshot":   {pgqueueName + baselineSuffix},
	"batch-handlers": {pgqueueName},
	"sequences":      {pgqueueName, shortSequence},
	"repairs":        {notPaused},
}

// remarks formats the figures that only some workloads have.
func (g group) remarks(v variant) string {
	var list []string
	add := func(format string, value float64) {
		if !math.IsNaN(value) {
			list = append(list, fmt.Sprintf(format, value))
		}
	}
	if baseline := g.counterpart("", baselines[g.Workload]...); baseline != v.Name {
		add("%.2f times the baseline's rate", ratio(v.Samples, g.samples(baseline), rate))
		add("%.2f times its server CPU", ratio(v.Samples, g.samples(baseline), server))
	}
	for _, figure := range extraFormats[g.Workload] {
		add(figure[1], median(pick(v.Samples, extra(figure[0]))))
	}
	switch g.Workload {
	case "drain":
		add("worker's peak memory %.0f MB", median(pick(v.Samples, extra("worker_peak_bytes")))/1e6)
	case "steady-state":
		add("ran for %.0f s", median(pick(v.Samples, seconds)))
	case "old-snapshot":
		list = liveSnapshotRemarks(v.Samples[0])
	case "key-snapshot":
		add("last quarter %.0f/s", median(pick(v.Samples, lastWindow)))
		add("%.2f times the baseline's", ratio(v.Samples, g.samples(v.Name+baselineSuffix), lastWindow))
	}
	return strings.Join(list, ", ")
}
