package feature_test

import (
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestFairness_ListAndPage(t *testing.T) {
	t.Parallel()
	q := NewFairnessEnv(t)
	q.Load(t, "a", 3, `"resource_keys": ["r"]`)
	q.WantTurns(t, q.Pool, "a", 3)
	q.Load(t, "a", 4, `"delay": "1 day"`)
	q.Load(t, "b", 5, `"fairness_key": "<b>"`)
	q.Load(t, "-", 1)
	q.Load(t, "-", 9, `"queue": "unkeyed"`)
	q.SetWeight(t, "a", 7)
	q.Clock.Stop(t, Noon.Add(time.Minute))
	const a, b, none = "(default,a,7,2,2,4,1,00:01:00)", "(default,<b>,1,5,0,0,0,00:00:59.998)", "(default,,1,1,0,0,0,00:00:59.997)"
	for args, want := range map[string]string{"null": b + a + none, "'default', 'wait', 2": a + b, "'unkeyed'": ""} {
		if got := Value[string](t, q.Pool, "select coalesce(string_agg(k::text, ''), '') from pgqueue.list_fairness_keys("+args+", namespace => $1) k", q.NS); got != want {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
	ui := q.UI(t, pgqueueui.Options{})
	for path, aFirst := range map[string]bool{"/fairness": false, "/fairness?sort=wait": true} {
		page := ui.GetWhenLoaded(t, path, "<code>a<", "&lt;b&gt;", "No key").Text
		if strings.Index(page, "<code>a<") < strings.Index(page, "&lt;b&gt;") != aFirst {
			t.Errorf("%s has the wrong order", path)
		}
	}
}

func TestFairness_Commands(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, _ := NewCLIEnv(t, CLIBinary(t))
	s.Run(t, "", "enqueue", "import", "--fairness-key", "tenant:1")
	for _, c := range []struct{ args, want string }{
		{"weights tenant:* --set 5", "tenant:* 5"},
		{"weights tenant:1 --set 2 --json", `{"key":"tenant:1","weight":2}`},
		{"fairness --sort wait", "tenant:1 default 2 1 0 0 0"},
		{"weights tenant:1 --forget", "tenant:* 5"},
		{"fairness --queue default --json", `"key":"tenant:1","weight":5,"ready":1`},
	} {
		if out := s.Run(t, "", strings.Fields(c.args)...); !strings.Contains(strings.Join(strings.Fields(out), " "), c.want) {
			t.Errorf("%s prints %q, want %q", c.args, out, c.want)
		}
	}
	s.Fails(t, 0, "", "no effect: the key had this weight", "weights", "tenant:*", "--set", "5")
	s.Fails(t, 0, "", "no effect: the key had no weight", "weights", "tenant:1", "--forget")
	s.Fails(t, 2, "", "from 1 to 100", "weights", "k", "--set", "0")
	s.Fails(t, 2, "", "one fairness key", "weights", "--forget")
	s.Fails(t, 2, "", "backlog or wait", "fairness", "--sort", "age")
	s.Fails(t, 2, "", "it must be a whole number", "weights", "k", "--set", "1.5")
	s.Fails(t, 2, "", "it must be a whole number", "fairness", "--limit", "many")
	if out := s.OnTerminal(t, "", "fairness", "--queue", "nope"); !strings.Contains(out, `no pending task in queue "nope" has`) {
		t.Errorf("a queue without keys prints %q", out)
	}
	s.Run(t, "", "enqueue", "import", "--fairness-key", "tenant:1", "--queue", "q")
	if out := s.Run(t, "", "fairness"); !strings.Contains(out, "\ntenant:1  q             5  ") {
		t.Errorf("the queue must be left-aligned and the weight right-aligned:\n%s", out)
	}
}
