package main

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func liveReport(name string, pages ...*float64) report {
	s := sample{Rate: 800, Extra: map[string]float64{"offered_per_second": 800}}
	for n, p := range pages {
		s.Timeline = append(s.Timeline, point{Seconds: 60 * float64(n), Pages: p, P50: new(5.0), P99: new(10.0)})
	}
	return report{Groups: []group{{Workload: "old-snapshot", Name: "live", Variants: []variant{{Name: name, Samples: []sample{s}}}}}}
}

func TestWorstInterval(t *testing.T) {
	worstOf := func(middle *float64) float64 {
		_, _, worst := extremes(liveReport(pgqueueName, new(10.0), middle, new(10.0)).Groups[0].samples(pgqueueName)[0], pagesOf)
		return worst
	}
	if got := worstOf(new(40.0)); got != 40 {
		t.Errorf("40 pages in one interval: %v", got)
	}
	if got := worstOf(nil); !math.IsNaN(got) {
		t.Errorf("an interval without a task: %v", got)
	}
}

func TestMergedPlot(t *testing.T) {
	dir := t.TempDir()
	first, second, plot := filepath.Join(dir, "1.json"), filepath.Join(dir, "2.json"), filepath.Join(dir, "plot.svg")
	for name, r := range map[string]report{first: liveReport(pgqueueName, new(10.0), new(10.0)), second: liveReport(riverTunedName, new(10.0), new(100.0))} {
		if err := r.writeJSON(name); err != nil {
			t.Fatal(err)
		}
	}
	if err := run(t.Context(), []string{"--merge", first + "," + second, "--plot", plot}); err != nil {
		t.Fatal(err)
	}
	svg, err := os.ReadFile(plot)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{`"0.0,-80.0 350.0,-80.0"`, `"0.0,-80.0 350.0,-160.0"`} {
		if !strings.Contains(string(svg), line) {
			t.Errorf("the plot has no line %s", line)
		}
	}
	if _, err := mergeReports([]string{first, first}); err == nil {
		t.Error("a system was merged with itself")
	}
}
