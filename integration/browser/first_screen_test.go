package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// onScreen returns JavaScript that tests whether a selector matches elements, and all are within the window.
func onScreen(selector string) string {
	return fmt.Sprintf(`((all) => all.length && all.every((r) => r.height && r.top >= 0 && r.bottom <= innerHeight && r.right <= innerWidth))(
		[...document.querySelectorAll(%q)].map((e) => e.getBoundingClientRect()))`, selector)
}

// However many warnings there are, the first screen has each kind of them, the counts and the first queues.
func TestBrowser_FirstScreen(t *testing.T) {
	s := newSite(t, asOperator)
	s.halt(30)
	s.given("stuck", "hung")
	s.given("ready", "images")
	s.exec("select pgqueue.enqueue('sync', queue => 'region-' || i, run_after => now() - interval '1 hour') from generate_series(1, 9) i")
	s.exec("select pgqueue.pause_queue('images'), pgqueue.pause_tasks(fairness_key => 'tenant:' || i) from generate_series(1, 12) i")
	s.do("set the size", chromedp.EmulateViewport(1366, 768))
	s.open("/")
	s.loaded()
	s.expect("the first screen is complete", onScreen(".alerts li, .figures, #queues tbody tr:nth-child(-n+8)"))
	s.wantTrue("each finding is in the group of its kind", fmt.Sprintf(`select (count(distinct check_name), count(*)) = (%s)
		from pgqueue.diagnose() where severity in ('WARNING', 'CRITICAL')`,
		eval[string](s, "['.findings', '.findings li'].map((q) => document.querySelectorAll(q).length).join()")))

	s.click("#alert-waiting_tasks")
	s.await("the link leads to its group", onScreen("#check-waiting_tasks"))
	s.click("#more-waiting_tasks > summary")
	s.given("ready", "late")
	s.await("an update keeps the group open, with every button",
		"[...document.querySelectorAll('#check-waiting_tasks .button')].filter((b) => b.checkVisibility()).length === 10")
	s.emulateDisplay(390, "dark")
	s.expect("it fits a phone", "document.documentElement.scrollWidth <= document.documentElement.clientWidth")
	s.clickThrough("#more-waiting_tasks .button")
	s.await("it asks for confirmation", "document.querySelector('.sure')")
	s.checkConsoleEmpty()
}

func TestBrowser_DueOrder(t *testing.T) {
	s := newSite(t, asOperator)
	s.given("ready", "now")
	s.exec(`select pgqueue.enqueue('remind', queue => 'q' || i % 2, priority => i % 3, fairness_key => 't' || nullif(i % 5, 0),
		delay => (1 + i * 37 % 70) * interval '1 hour') from generate_series(1, 70) i`)
	s.emulateDisplay(1366, "dark")
	s.open("/tasks")
	s.showsValue("select 'READY 71 RUNNING 0'")
	s.submit(".search button", map[string]string{"status": "SCHEDULED", "order": "due"})
	s.showsValue("select 'SCHEDULED 70'")
	s.click("#further a")
	s.shows("End of results")
	s.lists("#found .what a", "select id from pgqueue.task where name = 'remind' order by run_after")
	s.checkConsoleEmpty()
}

// Tasks, opened before any other page, suggests every queue and counts a large backlog on request.
func TestBrowser_CountAll(t *testing.T) {
	s := newSite(t, asOperator)
	s.given("retrying", "rare")
	s.exec("select pgqueue.run_now(array_agg(id)) from pgqueue.task")
	s.exec(`select count(*) from pgqueue.enqueue_many((select jsonb_agg('{"task_name": "send"}'::jsonb) from generate_series(1, 2100)))`)
	s.open("/tasks?status=READY")
	s.shows("READY\n2,000+")
	s.shows("RETRYING\n?")
	s.expect("a queue without listed tasks is suggested", "document.querySelector('#queues [value=rare]')")
	s.clickThrough("#count-all")
	s.shows("2,101 at the last count")
	s.shows("READY\n2,101")
	s.shows("RETRYING\n1")
	s.checkConsoleEmpty()
}

// The first screen of the list has a dozen tasks, and some on a phone, even if each has an error. A row tells its task from the others.
func TestBrowser_TaskRows(t *testing.T) {
	s := newSite(t, asOperator)
	s.exec(`select pgqueue.enqueue('send_invoice', jsonb_build_object('order_id', i, 'note', repeat('long ', 50)), max_attempts => 1 + i % 2)
		from generate_series(1, 20) i`)
	s.exec(s.expand("select pgqueue.fail(id, 1, 'card declined', retry_after => '1 hour') from pgqueue.claim(LEASE, '{default}', 20)", "", ""))
	for _, screen := range []struct{ width, height, rows int64 }{{1366, 768, 12}, {390, 844, 3}} {
		s.do("set the size", chromedp.EmulateViewport(screen.width, screen.height))
		s.open("/tasks")
		s.expect(fmt.Sprint(screen.rows, " tasks are visible"), onScreen(fmt.Sprintf("#found tbody tr:nth-child(-n+%d) .what *", screen.rows)))
		s.expect("it fits", "document.documentElement.scrollWidth <= document.documentElement.clientWidth")
	}
	s.lists("#found .what a", "select id from pgqueue.task order by id desc")
	s.showsValue(`select 'send_invoice ' || right(id::text, 8) || ' ' || left(payload::text, 20) from pgqueue.task where status = 'FAILED' limit 1`)

	s.submit("#filters button", map[string]string{"id": eval[string](s, "document.querySelector('.identity code').innerText")})
	s.showsValue("select max(id::text) from pgqueue.task")
	s.open("/tasks?fairness=t")
	s.expect("a filter in use is not folded away", "document.querySelector('[name=fairness]').checkVisibility()")
	s.checkConsoleEmpty()
}

// Keys often differ only at their end, so a row shows that on the key's one line. What is cut is in a tooltip.
func TestBrowser_TaskKeys(t *testing.T) {
	s := newSite(t, asOperator)
	s.do("set the size", chromedp.EmulateViewport(1366, 768))
	for key, whole := range map[string]bool{"590 + i": true, "gen_random_uuid()": true, `repeat('<a href="x"> ', 30) || i || ')'`: false} {
		s.exec(`select pgqueue.delete_namespace(namespace => 'default')`)
		s.exec(`select pgqueue.enqueue('send_invoice', jsonb_build_object('url', repeat('long/', 25), 'delivery_id', i),
			active_key => 'order:' || ` + key + `) from generate_series(1, 12) i`)
		s.open("/tasks")
		s.expect("all tasks are visible", onScreen("#found .key, #found time"))
		s.expect("each key has one line, with its end: "+key, fmt.Sprintf(`[...document.querySelectorAll('#found .key')].every((cell) => {
			const range = document.createRange();
			range.selectNodeContents(cell);
			const text = range.getBoundingClientRect(), box = cell.getBoundingClientRect();
			return text.height < 28 && text.right <= box.right && text.left >= box.left === %t && cell.title === cell.textContent;
		})`, whole))
		s.expect("the tooltip has the last argument", "JSON.parse(document.querySelector('#found .payload').title).delivery_id")
	}
	s.shows("Cancel running…")
	s.checkConsoleEmpty()
}
