package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestReportNamesTheMachine(t *testing.T) {
	info, err := testEnv(t).describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if model, err := cpuModel(); err != nil || info.Model != model {
		t.Errorf("the model is %q, want %q: %v", info.Model, model, err)
	}
	if info.Bare.Single <= 0 || info.Bare.Batched <= info.Bare.Single {
		t.Errorf("rates of bare SQL: %+v", info.Bare)
	}
	for want, server := range map[string]serverInfo{
		"machine: unknown.\n": {},
		"machine: Z80. Bare SQL on one connection inserts 1,200 rows/s one at a time, and 90,000 in batches": {Model: "Z80", Bare: &bareRates{1200, 90000}},
	} {
		var b strings.Builder
		report{Server: server}.head(&b)
		if !strings.Contains(b.String(), want) {
			t.Errorf("want %q in:\n%s", want, &b)
		}
	}
}

func TestMergeNeedsOneCPUModel(t *testing.T) {
	var names []string
	for _, model := range []string{"Z80", "Z80", "6502"} {
		name := filepath.Join(t.TempDir(), "report.json")
		if err := (report{Server: serverInfo{Model: model}}).writeJSON(name); err != nil {
			t.Fatal(err)
		}
		names = append(names, name)
	}
	if _, err := mergeReports(names[:2]); err != nil {
		t.Errorf("one model: %v", err)
	}
	if _, err := mergeReports(names); err == nil || !strings.Contains(err.Error(), "measured on 6502") {
		t.Errorf("two models: %v", err)
	}
}

func TestSteadyStateRatioNeedsEqualLengths(t *testing.T) {
	for _, c := range []struct {
		workload    string
		peerSeconds float64
		want        string
	}{{"steady-state", 180.4, "1.50"}, {"steady-state", 60, "-"}, {"drain", 60, "1.50"}} {
		var b strings.Builder
		group{Workload: c.workload, Variants: []variant{
			{Name: pgqueueName, Samples: []sample{{Rate: 300, Seconds: 180}}},
			{Name: graphileTunedSystem().name, Samples: []sample{{Rate: 200, Seconds: c.peerSeconds}}},
		}}.table(&b)
		if row := "| pgqueue | 300 | 300 - 300 | - | - | " + c.want + " |"; !strings.Contains(b.String(), row) {
			t.Errorf("%+v: want %q in:\n%s", c, row, &b)
		}
	}
}
