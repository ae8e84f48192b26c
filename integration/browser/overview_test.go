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
		select 'default', pgqueue._new_id(due), (array['charge', 'resize', 'send_mail'])[1 + i % 3], (array['billing', 'images', 'mail'])[1 + i % 3],
			0, 10, 1, 'SUCCESSFUL', false, 'null', due, due, started, started + abs(hashint4(-i) % 3000) * interval '1 ms'
		from generate_series(1, 8000) i
		cross join lateral (select now() - (5 + i / 2.0 + 40 * sin(i / 400.0)) * interval '1 second') d (due)
		cross join lateral (select due + abs(hashint4(i) % 200) * interval '1 ms') s (started)`)
	s.exec("select pgqueue.open_lease('worker-1', length => '1 hour', queues => '{*}')")
	s.exec("select pgqueue.enqueue('resize', queue => 'images') from generate_series(1, 42)")
	s.exec("select pgqueue.pause_queue('images')")
	s.emulateDisplay(1280, "light")
	s.do("set the size", chromedp.EmulateViewport(1280, 1040))
	s.open("/")
	s.shows("Needs attention")
	s.shows("Queue images has been paused")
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
