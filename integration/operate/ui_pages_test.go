package operate_test

import (
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func writableUI(t *testing.T) (*Env, UIEnv) {
	t.Helper()
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	return e, e.UI(t, pgqueueui.Options{AllowWrite: true})
}

func wantAbsent(t *testing.T, page UIResponse, text string) {
	t.Helper()
	if strings.Contains(page.Text, text) {
		t.Errorf("%s shows %q:\n%s", page.Request.URL, text, page.Text)
	}
}

// formOf returns the HTML of a page's form with the given label.
func formOf(t *testing.T, page, label string) string {
	t.Helper()
	_, rest, found := strings.Cut(page, `method="post" aria-label="`+label+`"`)
	if !found {
		t.Fatalf("the page has no form %s:\n%s", label, page)
	}
	form, _, _ := strings.Cut(rest, "</form>")
	return form
}

// A type's page counts only that type's tasks, also if none of them is recent.
func TestUI_CountsOfAType(t *testing.T) {
	e, site := writableUI(t)
	e.EnqueueItems(t, `[{"task_name": "a", "payload": 1}, {"task_name": "a", "payload": 2}, {"task_name": "b"}]`)
	page := site.GetWhenLoaded(t, "/?type=a", `status=DUE&amp;name=a">2</a>`)
	wantAbsent(t, page, ">3</a>")
	wantAbsent(t, site.GetWhenLoaded(t, "/?type=other", "No activity"), "No queue has a task yet")
}

func TestUI_LostTasksOfAQueue(t *testing.T) {
	e, site := writableUI(t)
	e.EnqueueItems(t, `[{"task_name": "a", "max_attempts": 1}]`)
	Exec(t, e.Pool, "select pgqueue.claim(pgqueue.open_lease('w', namespace => $1::text), namespace => $1::text)", e.NS)
	Exec(t, e.Pool, "update pgqueue.lease set expires_at = now() - interval '1 second' where namespace = $1", e.NS)
	Exec(t, e.Pool, "select pgqueue.reap_lost(namespace => $1::text)", e.NS)
	for _, path := range []string{"/", "/?queue=default"} {
		site.GetWhenLoaded(t, path, `href="tasks?queue=default&amp;status=LOST">1</a>`)
	}
}

// A worker that declares no queues does not hide the queues in which nothing runs.
func TestUI_WorkerWithoutQueues(t *testing.T) {
	e, site := writableUI(t)
	ids := e.EnqueueItems(t, `[{"task_name": "t", "queue": "a"}, {"task_name": "t", "queue": "b"}, {"task_name": "t", "queue": "declared"},
		{"task_name": "t", "queue": "busy", "payload": 1}, {"task_name": "t", "queue": "busy", "payload": 2}]`)
	Exec(t, e.Pool, "select pgqueue.claim(pgqueue.open_lease('old', '10 min', namespace => $1::text), '{busy}', 1, namespace => $1::text)", e.NS)
	openWorkerLease(t, e, []string{"declared"}, nil)
	const unknown = "No worker is known to serve queue "
	page := site.GetWhenLoaded(t, "/", unknown+"a,", unknown+"b,", "worker old")
	for _, text := range []string{"No problems found", unknown + "busy", unknown + "declared"} {
		wantAbsent(t, page, text)
	}
	site.GetWhenLoaded(t, "/?queue=a", "worker old declares no queues")
	site.GetWhenLoaded(t, "/tasks/"+ids[0].String(), unknown+"a:")
}

// Keys tells a closed key from one that has used up its rate, and leads to the class that closes a key.
func TestUI_StateOfAKey(t *testing.T) {
	e, site := writableUI(t)
	Exec(t, e.Pool, "select pgqueue.declare_scope('api:1', 5, 1, '1 hour', namespace => $1::text)", e.NS)
	e.Keyed(t, "api:1")
	Exec(t, e.Pool, "select pgqueue.claim(pgqueue.open_lease('w', namespace => $1::text), namespace => $1::text)", e.NS)
	wantAbsent(t, site.GetWhenLoaded(t, "/keys", `api:1</a> <span class="tag">rate used up<`), ">closed<")
	Exec(t, e.Pool, "select pgqueue.close_scope('api:*', delay => '1 minute', namespace => $1::text)", e.NS)
	site.GetWhenLoaded(t, "/keys?resource=api:1", `api:1</a> <span class="tag">closed<`, `Its class <a id="class" href="keys?resource=api%3a%2a">`)
	form := formOf(t, site.Get(t, "/keys?resource=api%3a%2a", http.StatusOK), "Reopen")
	site.Follow(t, submitPage(t, site, "/keys", form, "do", "open")).WantText(t, "The key was reopened.")
	wantAbsent(t, site.GetWhenLoaded(t, "/keys?resource=api:1"), "Its class")
}

// A rate alone does not end the mutual exclusion of a key's tasks. The form asks for a capacity instead.
func TestUI_RateAlone(t *testing.T) {
	e, site := writableUI(t)
	e.Keyed(t, "account:7")
	form := formOf(t, site.Get(t, "/keys?resource=account:7", http.StatusOK), "Limits")
	refused := submitPage(t, site, "/keys", form, "do", "save", "rate", "100", "per", "2m", "reason", "too fast")
	refused.WantText(t, "Set a capacity too", `value="100"`, `value="2m"`, `value="too fast"`, "<dd>1 <small>inherited or default")
	saved := submitPage(t, site, "/keys", formOf(t, refused.Text, "Limits"), "do", "save", "capacity", "1", "rate", "100", "per", "2m")
	site.Follow(t, saved).WantText(t, "The limits were saved.", "100 in 2m", "<dt>Capacity</dt><dd>1</dd>")
}

// Wrong input returns to its form, with the values and the cause.
func TestUI_WrongInput(t *testing.T) {
	e, site := writableUI(t)
	const unknownID = "0197e2c4-5f1a-7b3c-8d2e-9f0a1b2c3d4e"
	for path, texts := range map[string][]string{
		"/tasks?name=send&status=FAILED&since=soon": {`value="send"`, `value="FAILED" checked`, `value="soon"`, "Invalid value"},
		"/tasks?name=send&payload_contains=t35":     {`value="send"`, `value="t35"`, "must be JSON"},
		"/tasks?name=send&cause=x":                  {`value="send"`, `value="x"`, "12-character ID"},
		"/tasks?name=send&id=nonsense":              {`value="send"`, `value="nonsense"`, "is not a task ID"},
		"/tasks?name=send&id=" + unknownID:          {`value="send"`, `value="` + unknownID},
		"/keys?active=k":                            {`value="k"`, "Enter both"},
		"/keys?resource=a*b":                        {`value="a*b"`, "only allowed at the end"},
		"/audit?actor=ada&since=soon":               {`value="ada"`, `value="soon"`, "Invalid value"},
		"/fairness?key=a%01":                        {`name="key"`, "control characters"},
	} {
		got := site.Send(t, http.MethodGet, path, nil, nil)
		got.WantText(t, append(texts, `id="problem" role="alert"`)...)
		wantAbsent(t, got, "No matching")
		if got.StatusCode/100 != 4 {
			t.Errorf("%s: %s", path, got.Status)
		}
	}
	form := formOf(t, site.Get(t, "/keys?resource=api", http.StatusOK), "Close")
	submitPage(t, site, "/keys", form, "do", "close", "duration", "a while", "reason", "outage").
		WantText(t, "is not a duration", `value="a while"`, `value="outage"`)
	submitPage(t, site, "/pause", "", "do", "pause", "fairness", strings.Repeat("k", 513), "reason", "flood").
		WantText(t, "at most 512", `value="flood"`)

	Exec(t, e.Pool, `select pgqueue.declare_schedule('daily', '{"task_name": "report"}', '@daily', namespace => $1::text)`, e.NS)
	form = site.Get(t, "/schedule?do=run&name=daily", http.StatusOK)
	Exec(t, e.Pool, "select pgqueue.end_schedule('daily', namespace => $1::text)", e.NS)
	submitPage(t, site, "/schedules", form, "reason", "missed").WantText(t, `id="problem" role="alert"`, `value="missed"`)
}

func TestUI_LooseSearches(t *testing.T) {
	e, site := writableUI(t)
	ids := e.EnqueueItems(t, `[{"task_name": "send", "active_key": "k", "payload": {"Mail": "Ada@Example.com", "order": 7}},
		{"task_name": "send", "active_key": "padded ", "payload": {"order": 8}}]`)
	search := func(path string) UIResponse { return site.Follow(t, site.Send(t, http.MethodGet, path, nil, nil)) }
	for _, query := range []string{"payload=ada@example.COM", "payload=%22order%22:7", "payload=+%22mail%22+:++%22ada", "key=k+", "name=+send&key=k"} {
		search("/tasks?"+query).WantText(t, ids[0].String(), "Found 1 task.")
	}
	search("/tasks?key=padded+").WantText(t, ids[1].String(), `href="./tasks?key=padded">Remove the spaces`)
	search("/tasks?key=K").WantText(t, "including letter case")
	search("/keys?name=send&active=k+").WantText(t, "<code>k</code> is held", "so they were removed")
	search("/keys?name=send&active=padded+").WantText(t, "<code>padded </code> is held")
	search("/keys?resource=api+").WantText(t, "Remove the spaces")

	// Commands and programs that change the tasks they find still get exact matches.
	WantMatches(t, e.Client(t), pgqueue.TaskFilter{Payload: "ada@example.COM"})
}

// The filter of Audit lists every action that a function records.
func TestUI_AuditActions(t *testing.T) {
	e, site := writableUI(t)
	actions := Value[[]string](t, e.Pool, `select array_agg(distinct m[1]) from pg_proc p, regexp_matches(p.prosrc, '_audit\(\w+,\s*''(\w+)''', 'g') m
		where p.pronamespace = 'pgqueue'::regnamespace`)
	if len(actions) < 30 {
		t.Fatalf("the functions record only %q", actions)
	}
	Exec(t, e.Pool, "select pgqueue.pause_queue('mail', namespace => $1::text)", e.NS)
	page := site.GetWhenLoaded(t, "/audit?action=Pause_Queue+", "<option selected>pause_queue<", "<strong>pause_queue</strong>")
	for _, action := range actions {
		page.WantText(t, ">"+action+"</option>")
	}
}

// A tenant that is not among the first 100 can be found and paused.
func TestUI_ManyTenants(t *testing.T) {
	e, site := writableUI(t)
	Exec(t, e.Pool, `select pgqueue.enqueue('send', to_jsonb(i), fairness_key => 'tenant:' || i % 101, namespace => $1::text)
		from generate_series(1, 202) i`, e.NS)
	e.EnqueueItems(t, `[{"task_name": "send", "fairness_key": "Small Shop"}]`)
	wantAbsent(t, site.GetWhenLoaded(t, "/fairness", `name="key"`), "Small Shop")
	found := site.GetWhenLoaded(t, "/fairness?key=small+s", "<code>Small Shop</code>")
	wantAbsent(t, found, "tenant:")
	link := regexp.MustCompile(`href="(pause\?[^"]*)"`).FindStringSubmatch(found.Text)
	if link == nil {
		t.Fatalf("the page has no Pause:\n%s", found.Text)
	}
	form := site.Get(t, "/"+html.UnescapeString(link[1]), http.StatusOK)
	site.Follow(t, submitPage(t, site, "/pause", form)).WantText(t, "The fairness key Small Shop is paused.", `value="small s"`)
}
