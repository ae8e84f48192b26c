package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/sql"
)

// TestMain runs a worker instead of the tests if workerEnv is set. The suite starts its worker processes from its own executable, which
// under go test is the test binary.
func TestMain(m *testing.M) {
	if spec := os.Getenv(workerEnv); spec != "" {
		if err := workerMain(spec, os.Stdin); err != nil {
			println(err.Error())
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// edit replaces a fragment of a SQL function's source.
type edit struct{ function, from, to string }

func (e edit) statement() string {
	quote := func(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
	return "do $do$ begin execute replace(pg_get_functiondef(" + quote(e.function) + "::regproc), " + quote(e.from) + ", " + quote(e.to) +
		"); end $do$;\n"
}

var (
	killPlan    = plan{name: "kills and stops", tasks: 2500, length: 9 * time.Second, kills: 4, stops: 5}
	restartPlan = plan{name: "server restarts", tasks: 8000, length: 16 * time.Second, restarts: 5}
	networkPlan = plan{name: "network", tasks: 500, length: 4 * time.Second, network: 1, cutCommits: true}
	noFencing   = edit{"pgqueue.complete_many", "t.lease_number = i.lease_number", "t.lease_number >= i.lease_number"}

	noFencingToArchive = edit{"pgqueue._complete_and_delete", "t.lease_number = u.lease_number", "t.lease_number >= u.lease_number"}
)

var sabotages = []struct {
	name     string
	plan     plan
	settings map[string]string
	edits    []edit
	want     []string // the suite must report a problem that contains one of these strings; nil means no problems
}{
	{name: "nothing", plan: plan{name: "all but failover", tasks: 2500, length: 8 * time.Second, kills: 3, stops: 2, terminations: 10, restarts: 1, network: 2, cutCommits: true}},
	{name: "outcomes are not fenced", plan: killPlan, want: []string{"SUCCESSFUL under lease number"}, edits: []edit{noFencing, noFencingToArchive}},
	{name: "a settled task can be settled again", plan: killPlan, want: []string{"settled twice"},
		edits: []edit{noFencing, noFencingToArchive, {"pgqueue.complete_many", "and t.status = 'RUNNING'", ""},
			{"pgqueue._complete_and_delete", "p_archive and t.status = 'RUNNING'", "p_archive"}}},
	{name: "live leases are reaped", plan: killPlan, want: []string{"without a fault"}, edits: []edit{
		{"pgqueue.reap_lost", "l.expires_at > v_now", "l.expires_at > v_now + interval '2.6 s'"},
		{"pgqueue._lock_expired_lease", "l.expires_at > p_now", "l.expires_at > p_now + interval '2.6 s'"},
	}},
	{name: "commits are not durable", plan: restartPlan, want: []string{"lost: ", "twice under one lease number"},
		settings: map[string]string{"synchronous_commit": "off", "wal_writer_delay": "10s", "wal_writer_flush_after": "1GB"}},
	{name: "a window key does not last", plan: networkPlan, want: []string{"and the retry got CREATED"}, edits: []edit{
		{"pgqueue._take_window", "r.window_length)", "interval '1 ms')"},
		{"pgqueue._take_windows", "i.window_length)", "interval '1 ms')"},
		{"pgqueue._update_key_rows", "r.window_length)", "interval '1 ms')"},
	}},
}

// Each edit in sabotages must still match the source of its SQL function. CI does not run the slow TestSabotage, so without this test an
// outdated edit would go unnoticed.
func TestSabotagesFitTheFunctions(t *testing.T) {
	script, err := sql.Script()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range sabotages {
		for _, e := range c.edits {
			_, source, _ := strings.Cut(script, "create or replace function "+e.function+"(")
			if source, _, _ = strings.Cut(source, "\n$$;"); !strings.Contains(source, e.from) {
				t.Errorf("%s: %s does not contain %q", c.name, e.function, e.from)
			}
		}
	}
}

// The chaos suite must report the expected problem for each deliberately broken installation in sabotages, and no problem for the intact
// one.
func TestSabotage(t *testing.T) {
	if testing.Short() {
		t.Skip("takes minutes")
	}
	for _, c := range sabotages {
		t.Run(c.name, func(t *testing.T) {
			var sabotage strings.Builder
			for _, e := range c.edits {
				sabotage.WriteString(e.statement())
			}
			s, err := round{out: t.Output(), seed: 1, plans: []plan{c.plan}, settings: c.settings, sabotage: sabotage.String()}.run(t.Context())
			found := slices.ContainsFunc(s.findings, func(f string) bool {
				return slices.ContainsFunc(c.want, func(want string) bool { return strings.Contains(f, want) })
			})
			switch {
			case c.want == nil && (err != nil || len(s.findings) > 0):
				t.Errorf("%v, found %q", err, s.findings)
			case c.want != nil && !found:
				t.Errorf("%v, found %q, want %q", err, s.findings[:min(10, len(s.findings))], c.want)
			}
		})
	}
}
