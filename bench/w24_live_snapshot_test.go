package main

import (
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
	return report{Groups: []group{{Workload: "W24", Name: "live", Variants: []variant{{Name: name, Samples: []sample{s}}}}}}
}

func TestLiveTargetsUseTheWorstInterval(t *testing.T) {
	got := evaluateTargets(liveReport(pgqueueName, new(10.0), new(40.0), new(10.0)).Groups)
	if len(got) != 4 || got[0].Met || *got[0].Measured != 4 || !got[1].Met || !got[2].Met || !got[3].Met {
		t.Errorf("four times the pages in one interval: %+v", got)
	}
	if got := evaluateTargets(liveReport(pgqueueName, new(10.0), nil, new(10.0)).Groups); got[0].Met {
		t.Errorf("an interval without a task: %+v", got[0])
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
