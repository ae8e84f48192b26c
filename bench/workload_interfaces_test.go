package main

import (
	"os"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// TestMain lets the test binary run as a driver, as the benchmark's own binary does.
func TestMain(m *testing.M) {
	if os.Getenv(driverEnv) != "" {
		main()
		return
	}
	m.Run()
}

// TestInterfaces runs each cell once with a few tasks. The cells check their own work.
func TestInterfaces(t *testing.T) {
	slow.Long(t)
	e := testEnv(t)
	e.size, e.payload = 0.01, 200
	groups, err := e.run(t.Context(), interfacesWorkload(), 0)
	if err != nil {
		t.Fatal(err)
	}
	if len(groups) != len(features()) {
		t.Errorf("%d of %d features were measured", len(groups), len(features()))
	}
}

func TestInterfacesReport(t *testing.T) {
	measured := func(rate, client, server float64) []sample {
		return []sample{{Rate: rate, ClientMicros: client, ServerMicros: &server, Extra: map[string]float64{"commits": 0.25, "connections": 3, "client_mb": 40}}}
	}
	r := report{Groups: []group{{Workload: "interfaces", Name: "a feature", Variants: []variant{
		{Name: viaSQL, Baseline: viaSQL, Samples: measured(900, 10, 40)},
		{Name: viaPython, Baseline: viaSQL, Peer: pgqueuerName, Samples: measured(300, 90, 60)},
		{Name: pgqueuerName, Baseline: viaSQL, Samples: measured(600, 25, 50)},
	}}}}
	var out strings.Builder
	if err := r.writeMarkdown(&out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"| SQL | 900 | 10 | 40 | 0.250 | 3 | 40 | - | - | - | - | - | - |\n",
		"| Python | 300 | 90 | 60 | 0.250 | 3 | 40 | SQL | 3.00 | pgqueuer | 2.00 | 1.20 | 0.50 |\n",
		"| a feature | 50 | - | 150 | - | - | - | - | - | - | 75 | - |\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, out.String())
		}
	}
}
