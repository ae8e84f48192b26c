package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestFairness_ListAndPage(t *testing.T) {
	t.Parallel()
	q := newFairnessEnv(t)
	q.load(t, "a", 3, `"resource_keys": ["r"]`)
	q.wantTurns(t, q.pool, "a", 3)
	q.load(t, "a", 4, `"delay": "1 day"`)
	q.load(t, "b", 5, `"fairness_key": "<b>"`)
	q.load(t, "-", 1)
	q.load(t, "-", 9, `"queue": "unkeyed"`)
	q.setWeight(t, "a", 7)
	q.clock.stop(t, noon.Add(time.Minute))
	const a, b, none = "(default,a,7,2,2,4,1,00:01:00)", "(default,<b>,1,5,0,0,0,00:00:59.998)", "(default,,1,1,0,0,0,00:00:59.997)"
	for args, want := range map[string]string{"null": b + a + none, "'default', 'wait', 2": a + b, "'unkeyed'": ""} {
		if got := value[string](t, q.pool, "select coalesce(string_agg(k::text, ''), '') from pgqueue.list_fairness_keys("+args+", namespace => $1) k", q.ns); got != want {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
	ui := q.ui(t, pgqueueui.Options{})
	for path, aFirst := range map[string]bool{"/fairness": false, "/fairness?sort=wait": true} {
		page := ui.getWhenLoaded(t, path, "<code>a<", "&lt;b&gt;", "No key").body
		if strings.Index(page, "<code>a<") < strings.Index(page, "&lt;b&gt;") != aFirst {
			t.Errorf("%s has the wrong order", path)
		}
	}
}

func TestFairness_Commands(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, _ := newCLIEnv(t, cliBinary(t))
	s.run(t, "", "enqueue", "import", "--fairness-key", "tenant:1")
	for _, c := range []struct{ args, want string }{
		{"weights tenant:* --set 5", "tenant:* 5"},
		{"weights tenant:1 --set 2 --json", `{"key":"tenant:1","weight":2}`},
		{"fairness --sort wait", "tenant:1 default 2 1 0 0 0"},
		{"weights tenant:1 --forget", "tenant:* 5"},
		{"fairness --queue default --json", `"key":"tenant:1","weight":5,"ready":1`},
	} {
		if out := s.run(t, "", strings.Fields(c.args)...); !strings.Contains(strings.Join(strings.Fields(out), " "), c.want) {
			t.Errorf("%s prints %q, want %q", c.args, out, c.want)
		}
	}
	s.fails(t, 0, "", "no effect: the key had this weight", "weights", "tenant:*", "--set", "5")
	s.fails(t, 0, "", "no effect: the key had no weight", "weights", "tenant:1", "--forget")
	s.fails(t, 2, "", "from 1 to 100", "weights", "k", "--set", "0")
	s.fails(t, 2, "", "one fairness key", "weights", "--forget")
	s.fails(t, 2, "", "backlog or wait", "fairness", "--sort", "age")
	s.fails(t, 2, "", "it must be a whole number", "weights", "k", "--set", "1.5")
	s.fails(t, 2, "", "it must be a whole number", "fairness", "--limit", "many")
	if out := s.onTerminal(t, "", "fairness", "--queue", "nope"); !strings.Contains(out, `no pending task in queue "nope" has`) {
		t.Errorf("a queue without keys prints %q", out)
	}
	s.run(t, "", "enqueue", "import", "--fairness-key", "tenant:1", "--queue", "q")
	if out := s.run(t, "", "fairness"); !strings.Contains(out, "\ntenant:1  q             5  ") {
		t.Errorf("the queue must be left-aligned and the weight right-aligned:\n%s", out)
	}
}
