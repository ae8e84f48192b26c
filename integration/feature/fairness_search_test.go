package feature_test

import (
	"errors"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestFairness_Search(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	c := e.Client(t)
	ids := e.EnqueueItems(t, `[{"task_name": "a", "fairness_key": "tenant:35"}, {"task_name": "a", "fairness_key": "tenant:35", "queue": "other"},
		{"task_name": "a", "fairness_key": "tenant:350"}, {"task_name": "a", "fairness_key": "tenants:1"}, {"task_name": "a", "fairness_key": "t*"},
		{"task_name": "a", "resource_keys": ["tenant:35"]}]`)
	Exec(t, e.Pool, "select pgqueue.discard($1, namespace => $2)", ids[0], e.NS)
	e.ToHistory(t)
	type filter = pgqueue.TaskFilter
	WantMatches(t, c, filter{FairnessKey: "tenant:35"}, ids[:2]...)
	WantMatches(t, c, filter{FairnessKey: "tenant:35", Queue: "other"}, ids[1])
	WantMatches(t, c, filter{FairnessKey: "tenant:35", Statuses: []pgqueue.TaskStatus{pgqueue.Discarded}}, ids[0])
	WantMatches(t, c, filter{FairnessKey: "tenant:*"}, ids[:3]...)
	WantMatches(t, c, filter{FairnessKey: "t*"}, ids[4])
	WantMatches(t, c, filter{FairnessKey: "tenant:%"})
	WantMatches(t, c, filter{FairnessKey: "tenant:35", ResourceKey: "tenant:35"})

	for key, want := range map[string]string{"": "is empty", "a\n": "control character", strings.Repeat("k", 513): "at most 512"} {
		_, err := e.Pool.Exec(t.Context(), "select pgqueue.find_tasks(fairness_key => $1, namespace => $2)", key, e.NS)
		if pgErr, ok := errors.AsType[*pgconn.PgError](err); !ok || pgErr.Code != "22023" || !strings.Contains(pgErr.Message, want) {
			t.Errorf("%.20q: got %v, want 22023 with %q", key, err, want)
		}
	}
	for i, want := range map[int]string{0: "tenant:35", 2: "tenant:350", 5: ""} {
		if got, err := c.ExplainTask(t.Context(), ids[i]); err != nil || got.FairnessKey != want {
			t.Errorf("task %d: got %+v, %v, want fairness key %q", i, got, err, want)
		}
	}
}

// linkTo returns the path of the link that has this HTML as its content.
func linkTo(t *testing.T, page, content string) string {
	t.Helper()
	found := regexp.MustCompile(`href="([^"]*)">` + regexp.QuoteMeta(content) + `</a>`).FindStringSubmatch(page)
	if found == nil {
		t.Fatalf("no link %s in:\n%s", content, page)
	}
	return "/" + html.UnescapeString(found[1])
}

func TestFairness_SearchPages(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	const key, escaped = ` <b>"a&queue=#%`, ` &lt;b&gt;&#34;a&amp;queue=#%`
	keyed := e.Add(t, gen.EnqueueParams{TaskName: "a", FairnessKey: new(key)})
	unkeyed := e.Add(t, gen.EnqueueParams{TaskName: "a"})
	other := e.Add(t, gen.EnqueueParams{TaskName: "a", FairnessKey: new("tenant:*")})
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})

	// The key "tenant:*" must not be a link, because a search for it would match every key that starts with "tenant:".
	fairness := site.GetWhenLoaded(t, "/fairness", "<td><code>tenant:*</code></td>").Text
	elsewhere := e.Add(t, gen.EnqueueParams{TaskName: "a", FairnessKey: new(key), Queue: new("elsewhere")})
	task := site.Get(t, "/tasks/"+keyed.String(), http.StatusOK, "<dt>Fairness key</dt>")
	var list string
	for _, page := range []string{task, fairness} {
		list = site.Get(t, linkTo(t, page, "<code>"+escaped+"</code>"), http.StatusOK,
			keyed.String(), "Found 1 task.", `name="fairness" value="`+escaped+`"`)
	}
	site.Get(t, "/tasks/"+other.String(), http.StatusOK, "<dd><code>tenant:*</code></dd>")
	if strings.Contains(site.Get(t, "/tasks/"+unkeyed.String(), http.StatusOK), "Fairness key") {
		t.Error("a task without a fairness key shows one")
	}
	site.Get(t, "/tasks?fairness=a%0Ab", http.StatusBadRequest, "control character")

	sweep := site.Send(t, http.MethodGet, linkTo(t, list, "Discard…"), nil, nil).RedirectPath(t)
	site.GetWhenLoaded(t, sweep, "Discard 1 task?")
	site.Send(t, http.MethodPost, sweep, nil, nil)
	site.GetWhenLoaded(t, sweep, "Done: 1 changed")
	e.WantStatus(t, keyed, pgqueue.Discarded)
	for _, id := range []pgqueue.TaskID{unkeyed, other, elsewhere} {
		e.WantStatus(t, id, pgqueue.Ready)
	}
}

func TestFairness_SearchCommands(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	keyed := e.Add(t, gen.EnqueueParams{TaskName: "a", FairnessKey: new("tenant:1")})
	other := e.Add(t, gen.EnqueueParams{TaskName: "a", FairnessKey: new("tenant:2")})
	unkeyed := e.Add(t, gen.EnqueueParams{TaskName: "a"})
	for args, want := range map[string]string{
		"task " + keyed.String():          "\nfairness key  tenant:1\n",
		"task --json " + keyed.String():   `"fairness_key":"tenant:1"`,
		"task --json " + unkeyed.String(): `"fairness_key":null`,
	} {
		if out := s.Run(t, "", strings.Fields(args)...); !strings.Contains(out, want) {
			t.Errorf("%s prints %q, want %q", args, out, want)
		}
	}
	if out := s.Run(t, "", "task", unkeyed.String()); strings.Contains(out, "fairness") {
		t.Errorf("a task without a fairness key prints %q", out)
	}
	if out := s.Run(t, "", "tasks", "--fairness-key", "tenant:1", "--json"); strings.Count(out, "\n") != 1 || !strings.Contains(out, keyed.String()) {
		t.Errorf("tasks prints %q", out)
	}
	s.Fails(t, 2, "", "it is empty", "discard", "--fairness-key", "", "--yes")
	s.Run(t, "", "discard", "--fairness-key", "tenant:1", "--yes")
	e.WantStatus(t, keyed, pgqueue.Discarded)
	e.WantStatus(t, other, pgqueue.Ready)
	e.WantStatus(t, unkeyed, pgqueue.Ready)
}
