package browser

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

var screenshots = flag.String("screenshots", "", "save a screenshot of every page in this `directory`")

// outage enqueues the given number of tasks and fails each once, with a retry in an hour. Half fail with HTTP 503, a quarter with HTTP 429,
// and a quarter with a declined card.
func (s *site) outage(tasks int) {
	s.t.Helper()
	s.enqueue("charge", tasks)
	for range (tasks + 999) / 1000 {
		s.exec(`select pgqueue.fail_many(array_agg(id), array_agg(lease_number), retry_after => array_agg(interval '1 hour'), errors => array_agg(format(
				(array['POST /v1/charges/%s: HTTP 503', 'POST /v1/charges/%s: HTTP 503', 'POST /v1/charges/%s: HTTP 429', 'card declined for cus_%2$s'])[1 + payload::integer % 4],
				payload, left(translate(encode(sha256(payload::text::bytea), 'base64'), '+/', ''), 14))))
			from pgqueue.claim(pgqueue.open_lease('worker-1', '1 hour'), max_tasks => 1000)`)
	}
}

func (s *site) text(query string, args ...any) (text string) {
	s.t.Helper()
	if err := s.pool.QueryRow(s.t.Context(), query, args...).Scan(&text); err != nil {
		s.t.Fatalf("%s: %v", query, err)
	}
	return text
}

// In three clicks from the overview page, an operator can make all tasks that failed with the same cause run now. Tasks that failed with
// other causes do not change.
func TestBrowser_Outage(t *testing.T) {
	s := newSite(t, pgqueueui.Options{AllowWrite: true})
	s.outage(4000)
	const others = "select md5(string_agg(t::text, '' order by id)) from pgqueue.task t where payload::integer % 4 >= 2"
	before := s.text(others)
	s.open("/")
	s.shows("4,000")
	s.click("#by-cause")
	s.await("there are three causes", "document.querySelectorAll('.causes li').length === 3")
	s.await("HTTP 503 is first", "/HTTP 503.*2,000 retrying/s.test(document.querySelector('.causes li').innerText)")
	s.click(".causes li:first-child .button")
	s.await("it asks", "document.querySelector('.sure')?.innerText === 'Run 2,000 tasks now'")
	s.tabTo("Spread over")
	s.press("1 minute")
	eval[int](s, "document.activeElement.blur(), window.typed = Date.now()")
	s.await("an update would have reset the form", "Date.now() - window.typed > 1500")
	s.click(".sure")
	s.shows("Done: 2,000 changed, due within 1m")
	if due := s.text("select count(*)::text from pgqueue.task where run_after < now() + interval '1 minute'"); due != "2000" || s.text(others) != before {
		t.Errorf("%s tasks are due, want only the 2000 of that cause", due)
	}
	s.checkConsoleEmpty()
}

// Q56: submitted as it is, the form for a retry runs each order once, also in a second outage. It describes itself as it stands.
func TestBrowser_RetrySkipsDuplicates(t *testing.T) {
	const (
		send = `select pgqueue.enqueue('mail', active_key => n::text, on_duplicate => 'LATEST', max_attempts => 1) from generate_series(%d, %d) n;`
		fail = "select pgqueue.fail(id, lease_number, 'refused') from pgqueue.claim(pgqueue.open_lease('w'), max_tasks => 600);"
		run  = "select pgqueue.complete(id, lease_number) from pgqueue.claim(pgqueue.open_lease('w'), max_tasks => 600)"
	)
	s := newSite(t, pgqueueui.Options{AllowWrite: true})
	wantForm := func(label string, warns bool) {
		t.Helper()
		s.await("it says "+label, fmt.Sprintf(`document.querySelector('.sure')?.innerText === '%[1]s' &&
			document.querySelector('h1').innerText === '%[1]s?' && document.title.startsWith('%[1]s?')`, label))
		for _, warning := range []string{"would duplicate", "outdated payload"} {
			if strings.Contains(eval[string](s, "document.body.innerText"), warning) != warns {
				t.Errorf("%s: the warning %q should be shown: %t", label, warning, warns)
			}
		}
	}
	orders := fmt.Sprintf(send, 1, 60)
	for _, c := range []struct {
		outage            string
		selected, retried int
	}{{orders + fail + orders + fail + fmt.Sprintf(send, 1, 20), 120, 40}, {fmt.Sprintf(send, 61, 70) + fail, 90, 10}} {
		s.exec(c.outage)
		s.open("/sweeps?do=retry&status=FAILED")
		wantForm(fmt.Sprintf("Retry %d tasks", c.retried), false)
		s.click("[name=skip_duplicates]")
		wantForm(fmt.Sprintf("Retry %d tasks", c.selected), true)
		s.click("[name=skip_duplicates]")
		s.click(".sure")
		s.shows(fmt.Sprintf("Done: %d changed, 80 skipped", c.retried))
		s.exec(run)
	}
	s.wantTrue("each order ran once", "select (count(*), count(distinct active_key)) = (70, 70) from pgqueue.task where status = 'SUCCESSFUL'")
	s.checkConsoleEmpty()
}

// Q56: an outage that is handled with the buttons of its finding runs each order once, also after some of the retried tasks have
// failed again.
func TestBrowser_ButtonsOfAnOutage(t *testing.T) {
	const (
		send = "select pgqueue.enqueue('mail', active_key => n::text, max_attempts => 1) from generate_series(1, %d) n;"
		fail = "select pgqueue.fail(id, lease_number, 'refused') from pgqueue.claim(pgqueue.open_lease('w'), max_tasks => %d);"
		run  = "select pgqueue.complete(id, lease_number) from pgqueue.claim(pgqueue.open_lease('w'), max_tasks => 100)"
	)
	s := newSite(t, pgqueueui.Options{AllowWrite: true})
	press := func(action, label string, changed int) {
		t.Helper()
		button := fmt.Sprintf(`a.button[href^="sweeps?do=%s&"]`, action)
		s.open("/")
		s.await("the finding offers "+action, fmt.Sprintf("document.querySelector(%q)", button))
		s.expect("no button discards all tasks", `!document.querySelector('a.button[href*="do=discard&"][href*=FAILED]')`)
		s.clickThrough(button)
		s.await("it asks", fmt.Sprintf("document.querySelector('.sure')?.innerText === '%s %d tasks'", label, changed))
		s.click(".sure")
		s.shows(fmt.Sprintf("Done: %d changed", changed))
	}
	s.exec(fmt.Sprintf(send+fail+send, 40, 40, 5))
	press("retry", "Retry", 35)
	s.exec(fmt.Sprintf(fail, 20))
	press("retry", "Retry", 20)
	s.exec(run)
	s.wantTrue("each order ran once", "select (count(*), count(distinct active_key)) = (40, 40) from pgqueue.task where status = 'SUCCESSFUL'")
	s.wantTrue("only the duplicates are left", "select count(*) = 5 from pgqueue.task where status <> 'SUCCESSFUL'")
	s.checkConsoleEmpty()
}

// Every page fits both a phone and a desktop screen when the database has failed, stuck and paused tasks, as in an outage. HTML tags in
// names and error messages are shown as text, and control characters are not shown.
func TestBrowser_OutagePages(t *testing.T) {
	s := newSite(t, asOperator)
	s.outage(12)
	s.halt(4)
	s.fail(s.enqueue("<i>mail</i>", 1)[0], "\x1b[31mdial tcp 10.0.0.7:25: connect: connection refused\x1b[0m <i>after</i> \u202e3 tries\u009b")
	s.exec(`select pgqueue.declare_scope('api:<i>acme</i>', 1, 100, '1 minute'), pgqueue.declare_scope('tenant:*', 10),
		pgqueue.declare_schedule('<i>daily</i>', '{"task_name": "report"}', '0 9 * * *')`)
	s.exec(`select pgqueue.enqueue_many('[{"task_name": "reserve", "resource_keys": ["api:<i>acme</i>"]}, {"task_name": "<i>check</i>", "resource_keys": ["api:<i>acme</i>"]},
		{"task_name": "pay", "after": [1, 2]}, {"task_name": "print_the_shipping_label", "after": [2]}, {"task_name": "ship", "after": [1, 3, 4]}]')`)
	s.exec("select pgqueue.claim(pgqueue.open_lease('<i>worker</i>', '1 hour'), max_tasks => 2)")
	stuck, waiting, failed := s.given("stuck", "hung"), s.given("waiting", "invoice"), s.given("failed", "order")
	s.given("ready", "<i>tenant\u202e:13")
	s.given("ready", "tenant:14")
	s.exec(`select pgqueue.set_audit_context('<i>ada' || chr(8238), 'Flood after an <i>import</i>'), pgqueue.pause_tasks(fairness_key => 'tenant:14'),
		pgqueue.change_tasks(array[$1::uuid], priority => 5)`, failed)
	s.exec("select pgqueue.discard(id) from pgqueue.task where name = 'print_the_shipping_label'")
	id := func(name string) string {
		return s.text("select min(id::text) from pgqueue.task where name = '" + name + "'")
	}
	pages := map[string]string{
		"overview": "/", "errors": "/errors", "tasks": "/tasks", "task": "/tasks/" + id("<i>mail</i>"), "group": "/tasks/" + id("pay"),
		"broken-group": "/tasks/" + id("ship"), "ineligible": "/operate?do=retry&id=" + id("pay"),
		"keys": "/keys?resource=api:<i>acme</i>", "schedules": "/schedules", "workers": "/workers", "sweep": "/sweeps?do=run", "confirm": "/operate?do=run&id=" + id("charge"),
		"queue": "/?queue=default", "fairness": "/fairness", "halts": "/halts", "pause": "/pause?do=pause&type=charge", "audit": "/audit",
		"entry": "/audit/" + s.text("select id::text from pgqueue.list_audit('change_tasks')"), "stuck": "/tasks/" + stuck, "steps": "/tasks/" + failed,
		"signal": "/operate?do=signal&id=" + waiting, "edit": "/operate?do=edit&id=" + failed,
		"copy": "/operate?do=copy&id=" + failed, "move": "/sweeps?do=change&name=charge",
	}
	for name, path := range pages {
		s.openNarrow(path)
		if name == "steps" {
			s.click(".story summary")
			s.shows("charging")
		}
		for _, width := range []int64{390, 1280} {
			s.emulateDisplay(width, "light")
			if over := eval[int](s, "document.documentElement.scrollWidth - document.documentElement.clientWidth"); over > 0 {
				t.Errorf("%s is %d pixels wider than %d", name, over, width)
			}
			if body := eval[string](s, "document.body.innerText"); strings.ContainsAny(body, "\x1b\u202e\u009b") || eval[bool](s, "!!document.querySelector('i')") {
				t.Errorf("%s has a user's markup or control characters:\n%s", name, body)
			}
			if name == "overview" {
				s.expect("the Blocked column is in view", `[...document.querySelectorAll('#queues th')].some((th) =>
					th.innerText === 'Blocked' && th.offsetWidth > 0 && th.getBoundingClientRect().right < innerWidth)`)
			}
			if *screenshots != "" {
				s.capture(name, width)
			}
		}
	}
	s.checkConsoleEmpty()
}

// openNarrow loads a page at a phone's width. Tests that check several widths start with the narrowest, because charts shrink only after a
// delay and would briefly overflow a window that was made narrower.
func (s *site) openNarrow(path string) {
	s.t.Helper()
	s.emulateDisplay(390, "light")
	s.open(path)
	s.loaded()
}

func (s *site) capture(name string, width int64) {
	s.t.Helper()
	for _, colours := range []string{"light", "dark"} {
		s.emulateDisplay(width, colours)
		s.do("show the whole page", chromedp.EmulateViewport(width, eval[int64](s, "document.body.scrollHeight")))
		image, err := chromedp.Run(s.tab, chromedp.CaptureScreenshot())
		if err != nil {
			s.t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(*screenshots, fmt.Sprintf("%s-%d-%s.png", name, width, colours)), image, 0o644); err != nil {
			s.t.Fatal(err)
		}
	}
}
