package operate_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

var hiddenField = regexp.MustCompile(`<input type="hidden" name="(\w+)" value="([^"]*)">`)

// submitPage posts the hidden fields of a page together with typed, which alternates names and values.
func submitPage(t *testing.T, ui UIEnv, path, page string, typed ...string) UIResponse {
	t.Helper()
	form := url.Values{}
	for _, field := range hiddenField.FindAllStringSubmatch(page, -1) {
		form.Add(field[1], html.UnescapeString(field[2]))
	}
	for pair := range slices.Chunk(typed, 2) {
		form.Set(pair[0], pair[1])
	}
	return ui.Send(t, http.MethodPost, path, form, nil)
}

func (q repairEnv) requestPrice(t *testing.T, sku int, price string) pgqueue.TaskID {
	t.Helper()
	return q.One(t, fmt.Sprintf(`"payload": {"price": %q}, "active_key": "%d", "on_duplicate": "LATEST", "delay": "1 hour"`, price, sku))
}

// Q36: a form does nothing to a payload or limit that has changed since it was opened.
func TestQ36_StaleForms(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	writable := pgqueueui.Options{AllowWrite: true}
	cases := map[string]func(*testing.T, repairEnv){"limits": func(t *testing.T, q repairEnv) {
		ui := q.UI(t, writable)
		page := ui.Get(t, "/keys?resource=api", http.StatusOK)
		q.run(t, q.Pool, "select pgqueue.declare_scope('api', 3, namespace => $1)")
		NoError(t, q.c.CloseScope(t.Context(), "api", time.Hour))
		refused := submitPage(t, ui, "/keys", page, "do", "save", "capacity", "77")
		refused.WantText(t, "It now has a capacity of 3 and no rate", `value="77"`)
		ui.Follow(t, submitPage(t, ui, "/keys", refused.Text, "do", "save", "capacity", "77")).WantText(t, "The limits were saved")
		_, closure, _ := strings.Cut(refused.Text, `aria-label="Reopen"`)
		NoError(t, q.c.CloseScope(t.Context(), "api", 2*time.Hour))
		submitPage(t, ui, "/keys", closure, "do", "open").WantText(t, "It now has a closure until")
	}}
	typed := []string{
		"new_payload", `{"price": "typed"}`, "priority", "3", "step", "paid", "discard_original", "true", "reason", "my reason",
	}
	for _, action := range []string{"edit", "copy", "discard", "run", "change", "signal"} {
		refuses := func(t *testing.T, q repairEnv, ui UIEnv, from, to string) {
			page := ui.GetWhenLoaded(t, from).Text
			q.requestPrice(t, 0, "newest")
			refused := submitPage(t, ui, to, page, typed...)
			refused.WantText(t, "has changed since this form was opened", "newest", "my reason")
			if action == "edit" || action == "copy" {
				refused.WantText(t, "typed&#34;}</textarea>")
			}
			q.wantAudit(t)
			ui.GetWhenLoaded(t, submitPage(t, ui, to, refused.Text, typed...).RedirectPath(t))
			ui.Get(t, "/audit", http.StatusOK, "my reason")
		}
		search := func(t *testing.T, ui UIEnv) string {
			return ui.Send(t, http.MethodGet, "/sweeps?status=READY&do="+action, nil, nil).RedirectPath(t)
		}
		cases[action+" by ID"] = func(t *testing.T, q repairEnv) {
			refuses(t, q, q.UI(t, writable), fmt.Sprintf("/operate?do=%s&id=%s", action, q.requestPrice(t, 0, "old")), "/operate")
		}
		cases[action+" one match"] = func(t *testing.T, q repairEnv) {
			q.requestPrice(t, 0, "old")
			ui := q.UI(t, writable)
			path := search(t, ui)
			refuses(t, q, ui, path, path)
		}
		cases[action+" many"] = func(t *testing.T, q repairEnv) {
			for sku := range 6 {
				q.requestPrice(t, sku, "old")
			}
			ui := q.UI(t, writable)
			path := search(t, ui)
			page := ui.GetWhenLoaded(t, path).Text
			id := q.requestPrice(t, 0, "newest")
			submitPage(t, ui, path, page, typed...).RedirectPath(t)
			ui.GetWhenLoaded(t, path, "5 changed, 1 rejected", id.String()+" has changed")
			submitPage(t, ui, path, page, typed...).RedirectPath(t)
			submitPage(t, ui, path, page, slices.Concat(typed, []string{"priority", "4"})...).WantText(t, "already started with other input")
		}
	}
	repairCases(t, cases)
}

// Q37: the web UI asks again for each edit that loses members, without revealing hidden payloads.
func TestQ37_FormAsksBeforeALoss(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	asks := func(hidden bool) func(*testing.T, repairEnv) {
		return func(t *testing.T, q repairEnv) {
			ui := q.UI(t, pgqueueui.Options{AllowWrite: true, HidePayloads: hidden})
			first, last := q.One(t, `"payload": {}`), q.One(t, `"payload": {"to": {"<street>": "High St"}, "n": 1}`)
			page := ui.Get(t, fmt.Sprintf("/operate?do=edit&id=%s&id=%s", first, last), http.StatusOK)
			for _, merge := range []string{`{"n": null}`, `{"to": 1}`} {
				page = submitPage(t, ui, "/operate", page, "merge", merge).Text
				WantInOutput(t, page, "1 task will lose members", "2 tasks anyway")
				q.wantAudit(t)
			}
			for _, text := range []string{"High St", "to.&#34;&lt;street&gt;", `name="seen"`} {
				if strings.Contains(page, text) == hidden {
					t.Errorf("the page is wrong about %s:\n%s", text, page)
				}
			}
			submitPage(t, ui, "/operate", page, "merge", `{"to": 1}`).WantText(t, "2 done")
		}
	}
	repairCases(t, map[string]func(*testing.T, repairEnv){"shown": asks(false), "hidden": asks(true)})
}

// Q37: the web UI asks again before a merge replaces a scalar, and refuses a patch that is no object.
func TestQ37_FormAsksBeforeAMergeReplaces(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cases := map[string]func(*testing.T, repairEnv){}
	for _, action := range []string{"edit", "copy"} {
		for _, hidden := range []bool{false, true} {
			cases[fmt.Sprint(action, " ", hidden)] = func(t *testing.T, q repairEnv) {
				ui := q.UI(t, pgqueueui.Options{AllowWrite: true, HidePayloads: hidden})
				first, last := q.One(t, `"payload": null`), q.One(t, `"payload": "Mill Lane"`)
				page := ui.Get(t, fmt.Sprintf("/operate?do=%s&id=%s&id=%s", action, first, last), http.StatusOK)
				page = submitPage(t, ui, "/operate", page, "merge", `{"country": "GB"}`).Text
				WantInOutput(t, page, "1 task will lose members", "2 tasks anyway")
				if strings.Contains(page, "Mill Lane") == hidden {
					t.Errorf("the page is wrong about the payload:\n%s", page)
				}
				WantInOutput(t, submitPage(t, ui, "/operate", page, "merge", `"GB"`).Text, "it must be an object")
				q.wantAudit(t)
				submitPage(t, ui, "/operate", page, "merge", `{"country": "GB"}`).WantText(t, "2 done")
			}
		}
	}
	repairCases(t, cases)
}

// A task's page shows each of its window keys, and no other task's. Keys are not among the hidden values.
func TestTaskPageShowsWindowKeys(t *testing.T) {
	t.Parallel()
	repairCases(t, map[string]func(*testing.T, repairEnv){"hidden": func(t *testing.T, q repairEnv) {
		const request = `"active_key": "a", "window_length": "1 day", "window_key": `
		id := q.One(t, request+`"<b>&first"`)
		q.run(t, q.Pool, `select pgqueue.enqueue(name, active_key => 'a', window_key => 'second', window_length => '1 day', namespace => $1)
			from pgqueue.get_task($2, $1)`, id)
		q.One(t, `"window_length": "1 day", "window_key": "unrelated"`)
		page := q.UI(t, pgqueueui.Options{HidePayloads: true}).Get(t, "/tasks/"+id.String(), http.StatusOK)
		WantInOutput(t, page, `window=%3cb%3e%26first"><code>&lt;b&gt;&amp;first</code>`, "<code>second</code>")
		if strings.Contains(page, "unrelated") {
			t.Errorf("the page has another task's key:\n%s", page)
		}
	}})
}
