package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func (s *site) enqueue(name string, n int) (ids []pgqueue.TaskID) {
	s.t.Helper()
	requests := make([]pgqueue.Request, n)
	for i := range requests {
		requests[i] = pgqueue.Request{TaskName: name, ActiveKey: fmt.Sprintf("%s:%d", name, i), Payload: fmt.Append(nil, i)}
	}
	receipts, err := s.client.EnqueueMany(s.t.Context(), requests, pgqueue.BatchOptions{})
	if err != nil {
		s.t.Fatal(err)
	}
	for _, r := range receipts {
		ids = append(ids, r.TaskID)
	}
	return ids
}

func (s *site) exec(statement string, args ...any) {
	s.t.Helper()
	if _, err := s.pool.Exec(s.t.Context(), statement, args...); err != nil {
		s.t.Fatalf("%s: %v", statement, err)
	}
}

// fail makes a task fail on its last attempt.
func (s *site) fail(id pgqueue.TaskID, words string) {
	s.t.Helper()
	ctx := s.t.Context()
	s.exec("update pgqueue.task set max_attempts = 1, priority = 100 where id = $1", id)
	lease, err := gen.OpenLease(ctx, s.pool, gen.OpenLeaseParams{Worker: "w"})
	if err != nil {
		s.t.Fatal(err)
	}
	one := 1
	claimed, err := gen.Claim(ctx, s.pool, gen.ClaimParams{LeaseID: lease, MaxTasks: &one})
	if err != nil || len(claimed) != 1 || claimed[0].ID != id {
		s.t.Fatalf("claimed %v, %v", claimed, err)
	}
	if _, err := gen.Fail(ctx, s.pool, gen.FailParams{TaskID: id, LeaseNumber: claimed[0].LeaseNumber, Error: words}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) wantStatus(id pgqueue.TaskID, want pgqueue.TaskStatus) {
	s.t.Helper()
	info, err := s.client.Task(s.t.Context(), id)
	if err != nil || info.Status != want {
		s.t.Fatalf("the task is %+v, %v; want %s", info, err, want)
	}
}

// Leaving a page ends its live update, which is not a failure of the server.
func TestBrowser_LeaveDuringAnUpdate(t *testing.T) {
	s := newSite(t, pgqueueui.Options{})
	s.stallUpdates.Store(true)
	for _, leave := range []func(){
		func() {
			s.tabTo("Tasks")
			s.press(kb.Enter)
		},
		func() { s.open("/tasks") },
	} {
		s.open("/")
		s.await("an update is under way", "document.querySelector('#live.htmx-request')")
		eval[bool](s, "document.addEventListener('htmx:config:request', () => { window.queued = true }); true")
		s.await("the next update waits for it", "window.queued")
		leave()
		s.await("the tasks are there", "document.title === 'Tasks · pgqueue'")
		s.checkConsoleEmpty()
	}
}

// A user can find a failed task, read its error and retry it with the keyboard alone.
func TestBrowser_RetryByKeyboard(t *testing.T) {
	s := newSite(t, pgqueueui.Options{AllowWrite: true})
	ids := s.enqueue("send_invoice", 5)
	s.fail(ids[3], "card declined <b>twice</b>")
	s.open("/")
	s.tabTo("Tasks")
	s.press(kb.Enter)
	s.await("the tasks are there", "document.title === 'Tasks · pgqueue'")
	s.tabTo("FAILED\n1")
	s.press(" ")
	s.tabTo("Type")
	s.press("send_invoice" + kb.Enter)
	s.await("only the failed task is there", "document.querySelectorAll('#found .what').length === 1")
	s.tabTo("send_invoice")
	s.press(kb.Enter)
	s.shows("card declined <b>twice</b>")
	s.tabTo("Retry…")
	s.press(kb.Enter)
	s.shows("Retry 1 task?")
	s.wantStatus(ids[3], pgqueue.Failed)
	s.await("the question has the focus", "document.activeElement.tagName === 'H1'")
	s.tabTo("Retry 1 task")
	s.press(kb.Enter)
	s.shows("The task was retried.")
	s.wantStatus(ids[3], pgqueue.Ready)
	s.checkConsoleEmpty()
}

// Live updates preserve what the user has expanded and their position on the page, and the user can pause them.
func TestBrowser_Live(t *testing.T) {
	s := newSite(t, pgqueueui.Options{})
	s.enqueue("send", 3)
	s.open("/")
	counted := func(n int) {
		t.Helper()
		s.await(fmt.Sprint(n, " tasks are counted"), fmt.Sprintf("document.querySelector('#live tbody a[href$=\"status=DUE\"]')?.innerText === '%d'", n))
	}
	counted(3)
	s.await("the charts are drawn", "document.querySelectorAll('.plot canvas[role=img]').length === 3")
	s.tabTo("Chart data")
	s.press(kb.Enter)
	s.tabTo("default")
	s.enqueue("more", 2)
	counted(5)
	s.await("the table is still open, and the focus where it was", "document.querySelector('.charts details').open && document.activeElement.innerText === 'default'")
	s.await("the charts are still there", "document.querySelectorAll('.plot canvas').length === 3")

	s.click("#updates")
	s.enqueue("even more", 2)
	eval[int](s, "performance.clearResourceTimings(), window.stopped = Date.now()")
	s.await("an update would have come", "Date.now() - window.stopped > 4000")
	if n := eval[int](s, "performance.getEntriesByType('resource').length"); n > 0 {
		t.Errorf("the page sent %d requests while updates were paused", n)
	}
	s.click("#updates")
	counted(7)
	s.checkConsoleEmpty()
}

// A search continues automatically if one request does not finish it.
func TestBrowser_SearchContinues(t *testing.T) {
	s := newSite(t, pgqueueui.Options{})
	rare := s.enqueue("rare", 1)[0]
	s.enqueue("common", 2000)
	// Make the database clock advance by 15 ms each time it is read. find_tasks reads it after every 250 tasks and stops after 20 ms, so
	// each call searches at most 500 tasks, and finding the rare task takes several calls.
	s.exec("create sequence public.tick")
	s.exec(`create or replace function pgqueue._now() returns timestamptz language sql volatile as $$
		select clock_timestamp() + nextval('public.tick') * interval '15 milliseconds' $$`)
	s.open("/tasks?name=rare")
	s.await("the task is found", fmt.Sprintf("document.querySelector('#found a[href=\"tasks/%s\"]')", rare))
	s.shows("End of results.")
	s.open("/tasks")
	s.await("a page is full", "document.querySelectorAll('#found .what').length === 50")
	s.click("#further a")
	s.await("the next page is appended", "document.querySelectorAll('#found .what').length === 100")
	s.checkConsoleEmpty()
}

// Signing in also works on a host name over plain HTTP, where browsers send no Sec-Fetch-Site header.
func TestBrowser_SignIn(t *testing.T) {
	const token = "0123456789abcdef"
	s := newSite(t, pgqueueui.Options{AllowWrite: true}, token)
	s.url = strings.Replace(s.url, "127.0.0.1", "queue.test", 1)
	id := s.enqueue("send", 1)[0]
	s.open("/tasks/" + id.String())
	s.shows("Sign in")
	if messages := s.consoleMessages(); len(messages) != 1 || !strings.Contains(messages[0].Text, "401") {
		t.Errorf("the browser says %v, want the status 401 alone", messages)
	}
	s.press(token + kb.Enter)
	s.shows("Waits for a worker")
	s.click("#do-discard")
	s.shows("Discard 1 task?")
	s.click(".sure")
	s.shows("The task was discarded.")
	s.wantStatus(id, pgqueue.Discarded)
	s.checkConsoleEmpty()
}

// A user who follows a link from another site to the UI is still signed in, and can then sign out.
func TestBrowser_LinkFromElsewhere(t *testing.T) {
	const token = "0123456789abcdef"
	s := newSite(t, pgqueueui.Options{}, token)
	elsewhere := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<a id="link" href="%s/workers">Look at this</a>`, s.url)
	}))
	defer elsewhere.Close()
	s.open("/")
	s.press(token + kb.Enter)
	s.shows("Sign out")
	s.do("open another site", chromedp.Navigate(strings.Replace(elsewhere.URL, "127.0.0.1", "queue.test", 1)))
	s.click("#link")
	s.shows("Sign out")
	s.click("#signout button")
	s.shows("Sign in")
}

// Every page fits a phone and a desktop screen, in light and dark mode, with texts of any length.
func TestBrowser_Fits(t *testing.T) {
	s := newSite(t, pgqueueui.Options{AllowWrite: true})
	long := strings.Repeat("a_very_long_name_without_a_space_", 3)
	id := s.enqueue(long, 2)[0]
	s.fail(id, strings.Repeat("x", 3000))
	for _, path := range []string{"/", "/?queue=default", "/?type=" + long, "/errors", "/tasks", "/tasks/" + id.String(), "/keys?name=" + long + "&active=" + long + ":1", "/workers", "/operate?do=retry&id=" + id.String()} {
		s.openNarrow(path)
		for _, width := range []int64{390, 1280} {
			for _, colours := range []string{"light", "dark"} {
				s.emulateDisplay(width, colours)
				if over := eval[int](s, "document.documentElement.scrollWidth - document.documentElement.clientWidth"); over > 0 {
					t.Errorf("%s is %d pixels wider than %d", path, over, width)
				}
				ground := eval[string](s, "getComputedStyle(document.body).backgroundColor")
				if dark := strings.HasPrefix(ground, "rgb(1"); dark != (colours == "dark") {
					t.Errorf("%s has the colour %s in %s", path, ground, colours)
				}
			}
		}
	}
	s.checkConsoleEmpty()
}
