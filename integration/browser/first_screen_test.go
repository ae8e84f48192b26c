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
	s.showsValue("select 'READY 71 DUE 1 RETRYING 0 SCHEDULED 70 BLOCKED 0 RUNNING 0'")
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
	s.exec(`select count(*) from pgqueue.enqueue_many((select jsonb_agg('{"task_name": "send"}'::jsonb) from generate_series(1, 10000)))`)
	s.open("/tasks?status=READY")
	s.shows("READY\n2,000+")
	s.shows("RETRYING\n?")
	s.expect("a queue without listed tasks is suggested", "document.querySelector('#queues [value=rare]')")
	s.clickThrough("#count-all")
	s.shows("10,001 at the last count")
	s.shows("READY\n10,001")
	s.shows("RETRYING\n1")
	s.checkConsoleEmpty()
}

// With 6,000 tasks in all states, the first screen has exact counts, READY's parts beneath it, and the active key.
func TestBrowser_States(t *testing.T) {
	s := newSite(t, asOperator)
	s.exec(`select count(pgqueue.enqueue((array['send_invoice', 'resize_image'])[1 + i % 2], jsonb_build_object('order', i),
		active_key => 'order:' || i, max_attempts => 1 + (i % 3 > 0)::integer, sequence_key => case when i > 5800 then 's' || i % 10 end,
		delay => case when i % 7 = 0 then interval '1 day' end)) from generate_series(1, 5990) i`)
	s.halt(5)
	s.exec("select pgqueue.claim(pgqueue.open_lease('gone', '1 hour'), max_tasks => 90)")
	s.exec("update pgqueue.lease set expires_at = now() - interval '1 hour' where worker = 'gone'; select pgqueue.reap_lost()")
	for _, outcome := range []string{"complete(id, lease_number)", "fail(id, lease_number, 'HTTP 503', retry_after => '1 hour')"} {
		s.exec(s.expand("select pgqueue."+outcome+" from pgqueue.claim(LEASE, '{default}', 700)", "", ""))
	}
	s.exec(s.expand("select pgqueue.claim(LEASE, '{default}', 40)", "", ""))
	for _, screen := range [][2]int64{{390, 844}, {1366, 768}} {
		s.do("set the size", chromedp.EmulateViewport(screen[0], screen[1]))
		s.open("/tasks")
		s.expect("the first screen is complete", onScreen("#states .choice, [name=key], #found tbody tr:nth-child(-n+3) .what"))
		s.expect("all states have tasks and an exact count",
			"[...document.querySelectorAll('#states b')].filter((b) => /^[1-9][\\d,]*$/.test(b.innerText)).length === 11")
		s.expect("the parts are indented beneath READY", `((boxes) => boxes.slice(1, 5).every((part, i) =>
			part.top >= boxes[i].bottom && part.left > boxes[0].left && part.left < boxes[0].left + 30))(
			[...document.querySelectorAll('#states input')].map((e) => e.getBoundingClientRect()))`)
		s.expect("it has no footnote", "!document.querySelector('#states small')")
		s.showsValue("select 'READY ' || to_char(count(*), 'FM9,999') from pgqueue.task where status = 'READY'")
		if *screenshots != "" {
			s.capture("states", screen[0])
		}
	}
	s.submit("#filters button", map[string]string{"key": "order:5001"})
	s.showsValue("select 'DUE resize_image'")
	s.shows("Found 1 task.")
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

// The states move beside the list only where that leaves room for a key of ordinary length.
func TestBrowser_KeysBesideStates(t *testing.T) {
	s := newSite(t, asOperator)
	s.exec("select pgqueue.enqueue('send_order_confirmation', queue => 'notifications', active_key => 'customer:4711:order:1000')")
	for _, width := range []int64{1024, 1152, 1240, 1680} {
		s.do("set the size", chromedp.EmulateViewport(width, 768))
		s.open("/tasks")
		s.expect(fmt.Sprint("the states and the key are visible at ", width), onScreen("#states .choice, #found .key"))
		s.expect(fmt.Sprint("the key is whole at ", width), "((key) => key.scrollWidth <= key.clientWidth)(document.querySelector('#found .key'))")
	}
	s.checkConsoleEmpty()
}
