package browser

import (
	"flag"
	"os"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

var update = flag.Bool("update", false, "regenerate docs/operate/ui-queues.png")

// Given an hour of synthetic history, the overview page shows charts and the problems that need attention. With -update, the test saves a
// screenshot of the page as docs/operate/ui-queues.png.
func TestBrowser_Overview(t *testing.T) {
	s := newSite(t, pgqueueui.Options{})
	s.exec(`insert into pgqueue.task (namespace, id, name, queue, priority, max_attempts, attempt, status, claimable, payload,
			created_at, run_after, started_at, finished_at)
		select 'default', pgqueue._new_id(due), name, queue, 0, 10, 1, (case when failed then 'FAILED' else 'SUCCESSFUL' end)::pgqueue.task_status,
			false, 'null', due, due, started, started + run * (0.3 + 3 * (abs(hashint4(-i) % 1000) / 1000.0) ^ 4)
		from (values
			('charge_card', 'billing', 900, interval '30 ms', interval '700 ms', 130),
			('resize_image', 'images', 2300, '1500 ms', '1900 ms', 900),
			('send_mail', 'mail', 7400, '120 ms', '180 ms', 1100)) q (name, queue, tasks, wait, run, fails_every)
		cross join generate_series(1, tasks) i
		cross join lateral (select now() - (8 + 3700.0 * i / tasks + 35 * sin(23.0 * i / tasks) + 12 * sin(97.0 * i / tasks)) * interval '1 s') d (due)
		cross join lateral (select due + wait * (0.1 + 2 * (abs(hashint4(i) % 1000) / 1000.0) ^ 3), hashint4(i + tasks) % fails_every = 0) s (started, failed)`)
	s.exec(`select pgqueue.enqueue(name, queue => queue, run_after => now() + due)
		from (values ('resize_image', 'images', 46, interval '-4 s'), ('send_mail', 'mail', 9, '-1 s'), ('send_mail', 'mail', 218, '1 day'),
			('charge_card', 'billing', 5, '-1 s'), ('build_report', 'reports', 3, '-25 min')) q (name, queue, tasks, due), generate_series(1, tasks)`)
	s.exec(`select pgqueue.fail(id, lease_number, 'card declined', retry_after => '1 hour')
		from pgqueue.claim(pgqueue.open_lease('billing-1', '1 hour', '{billing}'), '{billing}', 4)`)
	s.exec(`select pgqueue.claim(pgqueue.open_lease(queue || '-' || i, '1 hour', array[queue]), array[queue], 4)
		from (values ('images', 3), ('mail', 2)) q (queue, workers), generate_series(1, workers) i`)
	s.emulateDisplay(1280, "light")
	s.do("set the size", chromedp.EmulateViewport(1280, 1045))
	s.open("/")
	s.shows("Needs attention")
	s.shows("queue reports")
	s.await("the charts are drawn", "document.querySelectorAll('.plot canvas[role=img]').length === 3")
	s.expect("without a cursor, a legend has only the series' names", "!/From|–/.test(document.querySelector('.u-legend').innerText)")
	s.checkConsoleEmpty()
	if !*update {
		return
	}
	image, err := chromedp.Run(s.tab, chromedp.CaptureScreenshot())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("../../docs/operate/ui-queues.png", image, 0o644); err != nil {
		t.Fatal(err)
	}
}
