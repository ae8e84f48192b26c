package operate_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// tab is a page of the web UI. It follows only the links, and sends only the fields, that the page has.
type tab struct {
	UIResponse

	t  *testing.T
	ui UIEnv
}

func (q repairEnv) tab(t *testing.T, path string) tab {
	t.Helper()
	return tab{t: t, ui: q.UI(t, pgqueueui.Options{AllowWrite: true})}.open(path)
}

func (p tab) open(path string) tab { return p.arrive(p.ui.GetWhenLoaded(p.t, path)) }

func (p tab) arrive(response UIResponse) tab {
	if p.UIResponse = response; response.StatusCode == http.StatusSeeOther {
		return p.open(response.RedirectPath(p.t))
	}
	return p
}

func (p tab) find(pattern string) string {
	p.t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(p.Text)
	if found == nil {
		p.t.Fatalf("the page has no %s:\n%s", pattern, p.Text)
	}
	return html.UnescapeString(found[1])
}

// click follows the first link whose text starts with label.
func (p tab) click(label string) tab {
	p.t.Helper()
	return p.open("/" + p.find(`href="([^"]*)"[^>]*>`+regexp.QuoteMeta(label)))
}

var (
	checkedBox = regexp.MustCompile(`<input type="checkbox" name="(\w+)" value="(true)" checked>`)
	rowBox     = regexp.MustCompile(`<input type="checkbox" name="(id)" value="([^"]*)"`)
)

func (p tab) fields(patterns ...*regexp.Regexp) url.Values {
	form := url.Values{}
	for _, pattern := range patterns {
		for _, field := range pattern.FindAllStringSubmatch(p.Text, -1) {
			form.Add(field[1], html.UnescapeString(field[2]))
		}
	}
	return form
}

// tickAll ticks every row of a list, and presses the button of an action.
func (p tab) tickAll(action string) tab {
	return p.open("/operate?do=" + action + "&" + p.fields(hiddenField, rowBox).Encode())
}

// submit sends the confirmation form with its default choices. typed alternates names and values.
func (p tab) submit(typed ...string) tab {
	p.t.Helper()
	form := p.fields(hiddenField, checkedBox)
	for pair := range slices.Chunk(typed, 2) {
		form.Set(pair[0], pair[1])
	}
	return p.arrive(p.ui.Send(p.t, http.MethodPost, "/"+p.find(`<form action="([^"]*)" method="post" class="confirm"`), form, nil))
}

func (p tab) shows(texts ...string) tab {
	p.t.Helper()
	WantInOutput(p.t, html.UnescapeString(visibleText(p.Text)), texts...)
	return p
}

const oneAttempt = `"max_attempts": 1`

func withStatus(status pgqueue.TaskStatus) pgqueue.TaskFilter {
	return pgqueue.TaskFilter{Statuses: []pgqueue.TaskStatus{status}}
}

// An action takes the tasks that its page shows, whatever a second operator does meanwhile.
func TestUI_ActionTakesWhatThePageShows(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cases := map[string]func(*testing.T, repairEnv){
		"all matching, after a colleague's retry": func(t *testing.T, q repairEnv) {
			retried, other := q.failedWith(t, oneAttempt), q.failedWith(t, oneAttempt)
			form := q.tab(t, "/tasks?status=FAILED").click("Discard…").shows("Discard 2 tasks?")
			q.tab(t, "/operate?do=retry&id="+retried.String()).submit().shows("The task was retried.")
			form.submit().shows("1 changed, 1 skipped")
			q.wantFound(t, withStatus(pgqueue.Discarded), other)
		},
		"ticked, before and after the preview": func(t *testing.T, q repairEnv) {
			early, late, other := q.failedWith(t, oneAttempt), q.failedWith(t, oneAttempt), q.failedWith(t, oneAttempt)
			list := q.tab(t, "/tasks")
			q.Retry(t, q.Pool, early)
			form := list.tickAll("discard").shows("Discard 2 tasks?", "because it was FAILED when you selected it")
			q.Retry(t, q.Pool, late)
			form.submit().shows("1 done, 1 skipped")
			q.wantFound(t, withStatus(pgqueue.Discarded), other)
		},
		"ticked, and then discarded": func(t *testing.T, q repairEnv) {
			id := q.failedWith(t, oneAttempt)
			form := q.tab(t, "/tasks").tickAll("retry")
			q.tab(t, "/tasks").tickAll("discard").submit()
			form.submit().shows("0 done, 1 skipped", "is DISCARDED now")
			q.wantFound(t, withStatus(pgqueue.Discarded), id)
		},
		"ticked, and still waiting to start": func(t *testing.T, q repairEnv) {
			for range 2 {
				Value[string](t, q.Pool, "select task_id::text from pgqueue.enqueue('limited', resource_keys => '{api}', namespace => $1::text)", q.NS)
			}
			later := Value[string](t, q.Pool, "select task_id::text from pgqueue.enqueue('later', delay => '1 hour', namespace => $1::text)", q.NS)
			form := q.tab(t, "/tasks").tickAll("discard")
			Value[int](t, q.Pool, `select count(*) from pgqueue.claim(pgqueue.open_lease('w', namespace => $1::text), max_tasks => 10,
				namespace => $1::text)`, q.NS)
			q.tab(t, "/operate?do=run&id="+later).submit()
			form.submit().shows("2 done, 1 skipped", "is RUNNING now")
		},
		"two operators confirm at once": func(t *testing.T, q repairEnv) {
			for range 10 {
				q.failedWith(t, oneAttempt)
			}
			first, second := q.tab(t, "/tasks?status=FAILED").click("Retry…"), q.tab(t, "/tasks").tickAll("discard")
			concurrently(t, func() error { first.submit(); return nil }, func() error { second.submit(); return nil })
			if n := Value[int](t, q.Pool, "select sum(count) from pgqueue.list_audit(namespace => $1::text)", q.NS); n != 10 {
				t.Errorf("10 tasks were changed %d times", n)
			}
		},
		"discarded on purpose": func(t *testing.T, q repairEnv) {
			failed, discarded := q.failedWith(t, oneAttempt), q.failedWith(t, oneAttempt)
			q.Discard(t, q.Pool, discarded)
			q.tab(t, "/errors").click("1 failed").shows("Found 1 task.").click("Retry…").shows("Retry 1 task?")
			form := q.tab(t, "/tasks").click("Retry…").shows("Any matches that are DISCARDED. To include them, select their state")
			form.submit().shows("Done: 1 changed")
			q.wantFound(t, withStatus(pgqueue.Ready), failed)
			form.click("are DISCARDED").click("Retry…").submit().shows("Done: 1 changed")
			q.wantFound(t, withStatus(pgqueue.Ready), failed, discarded)
		},
		"expired after a failure": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"max_attempts": 2, "backoff": "2 hours", "expires_after": "1 minute"`)
			q.Fail(t, q.Pool, q.WantDue(t, id)[0], gen.TaskStatusDiscarded)
			q.tab(t, "/errors").shows("1 expired or superseded").click("all discarded").shows("Found 1 task.")
		},
		"only duplicates": func(t *testing.T, q repairEnv) {
			failKeys(t, q.Env, 1)
			enqueueKeys(t, q.Env, 1)
			q.tab(t, "/tasks?status=FAILED").click("Retry…").shows("Every task is skipped as a duplicate")
		},
		"an edit without a state": func(t *testing.T, q repairEnv) {
			q.One(t, `"payload": {}`)
			form := q.tab(t, "/tasks").click("Edit payload…")
			form.shows("that are DUE, SCHEDULED, BLOCKED or DISCARDED. To include", "RUNNING or SUCCESSFUL. Edit payload does not apply")
			form.click("are DUE").click("Edit payload…").submit("new_payload", `{"n": 1}`).shows("Done: 1 changed")
		},
		"an edit runs each key once": func(t *testing.T, q repairEnv) {
			failed, holders := failKeys(t, q.Env, 2), enqueueKeys(t, q.Env, 1)
			q.tab(t, "/tasks?status=FAILED").click("Edit payload…").submit("merge", `{"n": 1}`).shows("1 changed, 1 skipped")
			q.wantFound(t, withStatus(pgqueue.Ready), failed[1], holders[0])
		},
	}
	for name, choose := range map[string]func(tab, string, string) tab{
		"ticked":       func(p tab, action, _ string) tab { return p.tickAll(action) },
		"all matching": func(p tab, _, label string) tab { return p.click(label) },
	} {
		cases["unique tasks refuse an edit, "+name] = func(t *testing.T, q repairEnv) {
			q.One(t, `"unique": true, "payload": {"n": 1}`)
			q.One(t, `"unique": true, "payload": {"n": 2}`)
			form := choose(q.tab(t, "/tasks?status=READY"), "edit", "Edit payload…")
			for _, preview := range []string{"true", ""} {
				page := form.submit("merge", `{"m": 1}`, "preview", preview).
					shows("2 tasks, because the new payload would change its active key")
				if strings.Contains(page.Text, `class="sure`) {
					t.Errorf("the form offers the edit:\n%s", page.Text)
				}
			}
			q.One(t, `"payload": {}`)
			choose(q.tab(t, "/tasks?status=READY"), "edit", "Edit payload…").submit("merge", `{"m": 1}`).shows("no effect on 2 tasks").
				submit("merge", `{"m": 1}`).shows("2 rejected")
			q.wantAudit(t, "edit_task 1")
		}
		cases["the reason reaches the discard of duplicates, "+name] = func(t *testing.T, q repairEnv) {
			failed := failKeys(t, q.Env, 2)
			enqueueKeys(t, q.Env, 1)
			second := choose(q.tab(t, "/tasks?status=FAILED"), "retry", "Retry…").submit("reason", "a & b").
				click("discard the duplicates…")
			second.submit("reason", second.find(`name="reason" value="([^"]*)"`))
			q.wantFound(t, withStatus(pgqueue.Discarded), failed[0])
			const reason = "select reason from pgqueue.list_audit('discard', namespace => $1::text)"
			WantInOutput(t, Value[string](t, q.Pool, reason, q.NS), "a & b")
		}
		cases["wrong input, "+name] = func(t *testing.T, q repairEnv) {
			q.One(t, `"payload": {}, "queue": "mail"`)
			q.One(t, `"payload": {}, "queue": "mail"`)
			list := q.tab(t, "/tasks?queue=mail&status=READY")
			form := choose(list, "change", "Move or change…").submit().shows("Enter at least one value")
			form = form.submit("priority", "101", "reason", "mine").shows("“Priority” is 101")
			form.WantText(t, `value="101"`, `value="mine"`)
			form = form.submit("max_attempts", "many").shows("for Maximum attempts").submit("new_queue", "mial").shows("check the name")
			form = form.submit("preview", "true")
			form.WantText(t, `name="new_queue" value="mial"`)
			form.click("Go back").WantText(t, `name="queue" value="mail"`, `value="READY" checked`)
			choose(list, "edit", "Edit payload…").submit("merge", "1").shows("“Members to change” is a JSON number")
			for _, action := range [][2]string{{"signal", "Send"}, {"delete-step", "Delete step"}, {"delete-signal", "Delete signal"}} {
				choose(list, action[0], action[1]).submit("step", strings.Repeat("x", 2000)).
					shows("Nothing was changed.").WantText(t, `value="xxx`)
			}
			q.wantAudit(t)
		}
	}
	repairCases(t, cases)
}

func TestUI_ActionResults(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"nothing ticked": func(t *testing.T, q repairEnv) {
			list := q.tab(t, "/tasks?queue=mail")
			list.tickAll("discard").shows("no task was selected").WantText(t, `name="queue" value="mail"`)
		},
		"cancel": func(t *testing.T, q repairEnv) {
			q.WantDue(t, q.One(t, oneAttempt))
			page := q.tab(t, "/tasks").click("Cancel running…").submit().shows("1 asked to stop")
			page.arrive(page.ui.PostAction(t, "cancel", q.One(t, oneAttempt), nil)).
				shows("The task was cancelled. It was not running", "Cancelled")
		},
		"the audit entry of copies": func(t *testing.T, q repairEnv) {
			q.failedWith(t, oneAttempt)
			q.failedWith(t, oneAttempt)
			log := q.tab(t, "/tasks").click("Copy…").submit("merge", `{"n": 1}`).shows("Done: 2 changed").open("/audit")
			entry := log.click("<strong>copy_task")
			if strings.Contains(log.Text+entry.Text, "copy_id") {
				t.Errorf("one copy stands for all:\n%s", entry.Text)
			}
			const copies = "select array_agg(copy_id::text) from pgqueue.task_copy where namespace = $1"
			for _, id := range Value[[]string](t, q.Pool, copies, q.NS) {
				entry.shows("copied to " + id)
			}
		},
		"a match that cannot be copied": func(t *testing.T, q repairEnv) {
			q.EnqueueItems(t, `[{"task_name": "a"}, {"task_name": "b", "after": [1]}]`)
			q.tab(t, "/tasks?status=READY").click("Copy…").shows("Copy 1 task?", "1 task, because the copy would not wait")
		},
	})
}

func TestUI_MissingPrivilege(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	id, role := e.Create(t, e.Active("k")), e.Role(t, "reader")
	e.Grant(t, gen.RoleKindReader, role, e.NS)
	client, err := pgqueue.NewClient(t.Context(), e.DB.DirectPool(t, LoginAs(role)), pgqueue.Config{Namespace: e.NS})
	NoError(t, err)
	got := ServeUI(t, client, pgqueueui.Options{AllowWrite: true}).PostAction(t, "discard", id, nil)
	if got.StatusCode != http.StatusForbidden {
		t.Errorf("%s\n%s", got.Status, got.Text)
	}
}
