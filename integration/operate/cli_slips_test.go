package operate_test

import (
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

func TestF4_CLIZeroDelayMakesDue(t *testing.T) {
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	e.Declare(t, gen.DeclareTaskParams{TaskName: "t", ActiveKeySelector: new("$"), OnDuplicate: new("LATEST")})
	for _, step := range []struct {
		stdin, args string
		due         bool
	}{
		{"", "t --payload 1 --delay 1h", false},
		{"", "t --payload 1", false},
		{"", "t --payload 1 --delay 0s", true},
		{"", "t --payload 1 --delay 0s --run-after 2999-01-01T00:00:00Z", false},
		{`{"task": "t", "payload": 1, "delay": "0s"}`, "--ndjson -", true},
	} {
		s.Run(t, step.stdin, strings.Fields("enqueue "+step.args)...)
		if due := Value[bool](t, e.Pool, "select run_after <= pgqueue._now() from pgqueue.task where namespace = $1", e.NS); due != step.due {
			t.Errorf("after %s, due is %v", step.args, due)
		}
	}
}

func TestD10_CLIKeepsAnOmittedLimit(t *testing.T) {
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	e.Keyed(t, "k")
	s.Fails(t, 1, "", "Set a capacity too", "scopes", "k", "--rate", "5", "--per", "1m")
	s.Fails(t, 2, "", "it must be capacity, rate or both", "scopes", "k", "--forget=")
	for _, step := range []struct{ flags, want string }{
		{"--capacity 10", "10/"}, {"--rate 5 --per 1m", "10/5"}, {"--capacity 2", "2/5"}, {"--forget=rate", "2/"},
		{"--rate 5 --per 1m", "2/5"}, {"--forget=capacity", "/5"}, {"--capacity 2", "2/5"}, {"--forget", "/"},
	} {
		s.Run(t, "", strings.Fields("scopes k "+step.flags)...)
		if got := Value[string](t, e.Pool, "select format('%s/%s', capacity, rate) from pgqueue.get_scope('k', $1)", e.NS); got != step.want {
			t.Fatalf("after %s, the limits are %s, want %s", step.flags, got, step.want)
		}
	}
}

// The last chunk has one task, whose share of the spread is below 1 ms.
func TestD20_CLISpreadGetsNoWarning(t *testing.T) {
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	Exec(t, e.Pool, "select count(pgqueue.enqueue('t', delay => '1 day', namespace => $1::text)) from generate_series(1, 501)", e.NS)
	p := s.Start(t, "", "run-now", "--status", "SCHEDULED", "--name", "t", "--spread", "500ms", "--yes")
	if code := p.Wait(t); code != 0 || strings.Contains(p.Stderr.String(), "WARN") {
		t.Errorf("exit code %d:\n%s", code, p.Stderr.String())
	}
}

// The CLI adds the time since its start to the retention, which may be less than 1 ms.
func TestD20_CLIPrunesWithoutRetention(t *testing.T) {
	t.Parallel()
	s, _ := NewCLIEnv(t, CLIBinary(t))
	p := s.Start(t, "", "prune", "--retention", "0s", "--failed-retention", "0s", "--yes")
	if code := p.Wait(t); code != 0 {
		t.Errorf("exit code %d:\n%s", code, p.Stderr.String())
	}
}
