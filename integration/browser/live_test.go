package browser

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// update makes the page request a live update without waiting for its timer.
func (s *site) update() {
	s.t.Helper()
	eval[bool](s, "document.getElementById('live').dispatchEvent(new Event('every'))")
}

// showsBanner waits until the banner has a text, and the time of the page's data.
func (s *site) showsBanner(text string) {
	s.t.Helper()
	s.await("the banner says "+text, fmt.Sprintf(`!trouble.hidden && trouble.innerText.includes(%q) && /data from \d{4}-/.test(trouble.innerText)`, text))
}

// centerOf returns the position of an element in the window.
func (s *site) centerOf(selector string) (x, y float64) {
	s.t.Helper()
	s.awaitFirstFrame()
	at := eval[[]float64](s, fmt.Sprintf("(r => [r.x + r.width / 2, r.y + r.height / 2])(document.querySelector(%q).getBoundingClientRect())", selector))
	return at[0], at[1]
}

func signInPage(w http.ResponseWriter, r *http.Request, _ http.Handler) {
	if r.URL.Path != "/login" {
		http.Redirect(w, r, "/login", http.StatusFound)
		return
	}
	w.Header().Set("Content-Type", "text/html")
	fmt.Fprint(w, "<title>Sign in</title><form>Password</form>")
}

// After a failed update, a page keeps its content, says how old that is, and recovers by itself.
func TestBrowser_FailedUpdates(t *testing.T) {
	s := newSite(t, pgqueueui.Options{})
	status := func(code int) func() {
		return func() { s.behind(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(code) }) }
	}
	rename := func(from, to string) func() {
		return func() { s.exec("alter function pgqueue." + from + " rename to " + to) }
	}
	direct := func() { s.proxy.Store(nil) }
	s.open("/")
	for _, c := range []struct {
		banner          string
		disturb, repair func()
	}{
		{"The last update failed: ", rename("list_pauses", "broken"), rename("broken", "list_pauses")},
		{"Counting has failed.", rename("queue_stats", "broken"), rename("broken", "queue_stats")},
		{"You are signed out.", status(http.StatusUnauthorized), direct},
		{"You are signed out.", func() { s.behind(signInPage) }, direct},
		{"with status 502", status(http.StatusBadGateway), direct},
		{"not responding", func() {
			s.behind(func(http.ResponseWriter, *http.Request, http.Handler) { panic(http.ErrAbortHandler) })
		}, direct},
	} {
		s.await("the page is live", "trouble.hidden && updates.innerText === 'Live' && document.querySelector('.figures')")
		c.disturb()
		s.update()
		s.showsBanner(c.banner)
		s.expect("the page keeps its content, but not its all-clear", `updates.innerText === 'Not live' && document.title === 'Queues · pgqueue' &&
			document.querySelector('.figures') && !document.body.innerText.includes('No problems found')`)
		c.repair()
	}
	s.await("the page has recovered", "trouble.hidden")
	s.click("#updates")
	s.showsBanner("Updates are paused.")
}

// A list does not look complete because its next part could not be loaded.
func TestBrowser_SignedOutInAList(t *testing.T) {
	s := newSite(t, pgqueueui.Options{})
	s.enqueue("send", 51)
	s.open("/tasks")
	s.behind(signInPage)
	s.click("#further a")
	s.showsBanner("You are signed out.")
	s.proxy.Store(nil)
	s.click("#further a")
	s.await("the list is complete", "trouble.hidden && document.querySelectorAll('#found .what').length === 51")
}

// A form that is sent after the sign-in has ended does nothing, says so, and comes back after signing in.
func TestBrowser_FormAfterSignOut(t *testing.T) {
	const token = "0123456789abcdef"
	s := newSite(t, pgqueueui.Options{AllowWrite: true}, token)
	s.open("/pause?do=pause&queue=mail&token=" + token)
	s.expect("the link signs in, and leaves no token behind", "document.querySelector('.sure') && !location.search.includes('token')")
	s.await("the session has ended", "(window.ending ??= fetch('signout', {method: 'POST'}).then(() => window.ended = true), window.ended)")
	s.clickThrough(".sure")
	s.shows("nothing was done")
	s.submit(".signin button", map[string]string{"token": token})
	s.shows("Pause queue mail?")
	s.wantTrue("the pauses", "not exists (select from pgqueue.list_pauses())")
}

// Enter reopens a closed key, and a reload repeats neither that nor an action on tasks.
func TestBrowser_EnterAndReload(t *testing.T) {
	s := newSite(t, asOperator)
	var posts atomic.Int32
	s.behind(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method == http.MethodPost {
			posts.Add(1)
		}
		next.ServeHTTP(w, r)
	})
	s.exec("select pgqueue.close_scope('api', delay => '1 hour')")
	s.open("/keys?resource=api")
	s.click("form:has([value=open]) [name=reason]")
	s.press("fixed" + kb.Enter)
	s.shows("The key was reopened.")
	s.wantAudited("close_scope", "fixed")
	s.do("reload", chromedp.Reload())

	ids := s.enqueue("send", 2)
	s.open(fmt.Sprintf("/operate?do=discard&id=%s&id=%s&search=name%%3Dsend", ids[0], ids[1]))
	s.clickThrough(".sure")
	s.do("reload", chromedp.Reload())
	s.expect("the reload keeps the search", "location.search === '?name=send'")
	if n := posts.Load(); n != 2 {
		t.Errorf("two forms were sent %d times", n)
	}
}

// A form is sent once, however often its button is pressed before the answer comes.
func TestBrowser_DoubleClick(t *testing.T) {
	s := newSite(t, asOperator)
	s.exec(`select pgqueue.declare_schedule('weekly', '{"task_name": "report"}', every => '7 days')`)
	s.open("/schedules")
	s.shows("every 7d")
	s.clickThrough("[value=run]")
	s.shows(`Enqueue an extra run of schedule "weekly"?`)
	x, y := s.centerOf(".sure")
	s.do("end a double click that began on the previous page", chromedp.MouseClickXY(x, y, chromedp.ClickCount(2)))

	// The browser takes no commands while it waits for a page, so a script presses again once the first request has had its effect.
	performed, pressedAgain := make(chan struct{}), make(chan struct{})
	markPerformed := sync.OnceFunc(func() { close(performed) })
	await := func(r *http.Request, event chan struct{}) {
		select {
		case <-event:
		case <-r.Context().Done():
		}
	}
	s.behind(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		switch {
		case r.URL.Path == "/performed":
			await(r, performed)
		case r.URL.Path == "/pressed":
			close(pressedAgain)
		case r.Method == http.MethodPost:
			next.ServeHTTP(w, r) // the answer stays in the server's buffer
			markPerformed()
			await(r, pressedAgain)
		default:
			next.ServeHTTP(w, r)
		}
	})
	s.expect("the page is still there", "document.querySelector('.sure')")
	eval[bool](s, `(sure => (fetch('/performed').then(() => (sure.click(), fetch('/pressed'))), sure.click(), true))(document.querySelector('.sure'))`)
	s.shows("History")
	s.wantTrue("the runs", "select count(*) = 1 from pgqueue.task")
}

// A click is ignored if an update has changed the button under the pointer.
func TestBrowser_UpdateUnderThePointer(t *testing.T) {
	s := newSite(t, asOperator)
	s.enqueue("send", 1)
	s.open("/?queue=default")
	s.loaded()
	const button = ".head .actions :is(a, button)"
	x, y := s.centerOf(button)
	s.do("point at Pause", chromedp.MouseEvent("mouseMoved", x, y))
	s.exec("select pgqueue.pause_queue('default')")
	s.update()
	s.shows("Resume")
	s.do("click", chromedp.MouseClickXY(x, y))
	s.shows("has just changed this button")
	s.wantTrue("the pause", isPausedQueue)
	s.do("click again", chromedp.MouseClickXY(x, y))
	s.shows("Resume queue default?")
	s.wantTrue("the pause", isPausedQueue)
}

const isPausedQueue = "exists (select from pgqueue.list_pauses() where queue = 'default')"

// With the longest names, no page and no table is wider than a phone, and no page is wider than a desktop.
func TestBrowser_LongNames(t *testing.T) {
	s := newSite(t, asOperator)
	long := strings.Repeat("long", 12)
	key := strings.Repeat(long, 4)
	s.exec(`select pgqueue.enqueue($1, queue => $1, active_key => $2 || i, window_key => $2 || i, window_length => '1 hour',
		resource_keys => array[$2], fairness_key => $2, sequence_key => $2, max_attempts => 1) from generate_series(1, 2) i`, long, key)
	s.exec(`select pgqueue.fail(id, 1, $2) from pgqueue.claim(pgqueue.open_lease($1, '1 hour', array[$1],
		details => jsonb_build_object('host', $1::text, 'version', $1::text, 'concurrency', 100)), array[$1])`, long, key)
	s.exec(`select pgqueue.set_audit_context($1, $2), pgqueue.declare_scope($2, 10, 100000, '90 minutes'), pgqueue.close_scope($2, delay => '1 hour'),
		pgqueue.declare_schedule($1, jsonb_build_object('task_name', $1::text), '@daily'), pgqueue.pause_tasks(task_name => $1)`, long, key)
	id := s.text("select min(id::text) from pgqueue.task")
	for _, path := range []string{
		"/", "/?queue=" + long, "/?type=" + long, "/errors", "/halts", "/tasks", "/tasks/" + id, "/keys?resource=" + key, "/fairness",
		"/schedules", "/workers", "/audit", "/pause?do=pause&fairness=" + key, "/schedule?do=run&name=" + long, "/operate?do=discard&id=" + id,
		"/sweeps?do=discard&status=READY&name=" + long, "/tasks?id=" + key,
	} {
		s.openNarrow(path)
		for _, width := range []int64{390, 1280} {
			s.emulateDisplay(width, "light")
			wide := eval[[]string](s, `[document.documentElement, ...document.querySelectorAll('.scroll:not(.graph, .charts *)')]
				.filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.innerText.slice(0, 20) + ': ' + e.scrollWidth)`)
			if len(wide) > 0 {
				t.Errorf("%.20s does not fit %d pixels: %q", path, width, wide)
			}
			if *screenshots != "" {
				s.capture("long-"+eval[string](s, "document.body.dataset.page + location.search.slice(1, 2)"), width)
			}
		}
	}
}
