package pgqueueui

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func TestCodeKeepsBackticksInNames(t *testing.T) {
	for _, want := range [][]string{
		{"Check the worker's log."},
		{"Start a worker for queue a`b. Or run ", "select f('a`b')", "."},
		{"Start a worker for queue `a. Or run ", "select f()", "."},
		{"", "select pgqueue.resume_queue('a`b')", ""},
		{"It's paused: ", "select f('it''s `x`', E'\\\\')", ", then ", "grant r to \"o'`\"", "."},
	} {
		if got := code(strings.Join(want, "`")); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestFormats(t *testing.T) {
	for n, want := range map[int64]string{0: "0", 999: "999", 1000: "1,000", -1000: "-1,000", -100: "-100", 1234567: "1,234,567"} {
		if got := number(n); got != want {
			t.Errorf("number(%d) = %q, want %q", n, got, want)
		}
	}
	for r, want := range map[float64]string{0: "0", 0.2: "0.2", 9.94: "9.9", 9.96: "10", 12.6: "13", 12345.6: "12,346"} {
		if got := rate(r); got != want {
			t.Errorf("rate(%v) = %q, want %q", r, got, want)
		}
	}
	for d, want := range map[time.Duration]string{
		-time.Second: "0ms", 132 * time.Millisecond: "132ms", 9990 * time.Millisecond: "9.9s", 59 * time.Second: "59s",
		61 * time.Second: "1m 01s", 59*time.Hour + time.Minute: "2d 11h", 3*time.Hour + 4*time.Minute: "3h 04m",
	} {
		if got := formatDuration(d); got != want {
			t.Errorf("formatDuration(%d) = %q, want %q", d, got, want)
		}
	}
	now := time.Now()
	for at, want := range map[time.Time]string{now: "0s ago", now.Add(-90 * time.Second): "1m 30s ago", now.Add(time.Hour + 500*time.Millisecond): "in 1h 00m"} {
		if got := ago(at); got != want {
			t.Errorf("ago(%s) = %q, want %q", at, got, want)
		}
	}
}

// A task may have ended since the workers were read, so its age is that of the reading.
func TestWorkersPageShowsAgesAsRead(t *testing.T) {
	line := workerLine{At: time.Date(2020, 1, 1, 0, 0, 7, 0, time.UTC)}
	if err := json.Unmarshal([]byte(`[{"name": "quick", "started_at": "2020-01-01T00:00:00Z"}]`), &line.Longest); err != nil {
		t.Fatal(err)
	}
	var page strings.Builder
	data := layoutData{Data: map[string]any{"Counted": &counts{Workers: []workerLine{line}}}}
	if err := templates[false]()["workers"].ExecuteTemplate(&page, "main", data); err != nil || !strings.Contains(page.String(), "<small>7s<") {
		t.Errorf("%v: %s", err, &page)
	}
}

func TestArrange(t *testing.T) {
	at := time.Date(2030, 1, 31, 12, 0, 30, 0, time.UTC)
	queue, name := "busy", "send"
	minute := func(ago int) *time.Time {
		m := at.Truncate(time.Minute).Add(time.Duration(-ago) * time.Minute)
		return &m
	}
	got := arrange(at, periods[0], []pgqueue.Activity{
		{At: minute(1), Created: 2, Successful: 4}, {At: minute(59), Successful: 1}, {At: minute(60), Created: 100}, {At: minute(0), Created: 100},
		{Queue: &queue, At: minute(1), Created: 10, Successful: 20, Unsuccessful: 5}, {Queue: &queue, At: minute(6), Created: 1000},
		{Queue: &queue, Created: 7}, {TaskName: &name, Created: 8}, {Created: 9},
	})
	if first, last := got.Steps[0], got.Steps[chartMinutes-1]; len(got.Steps) != chartMinutes || first.Successful != 1 || last.Created != 2 || !last.At.Equal(*minute(1)) {
		t.Errorf("the minutes are %+v", got.Steps)
	}
	if idle := got.Steps[30]; idle.Created != 0 || !idle.At.Equal(*minute(29)) {
		t.Errorf("a minute without tasks is %+v", idle)
	}
	if r := got.rates["busy"]; r != (rates{2, 5}) || got.rates[""] != (rates{0.4, 0.8}) {
		t.Errorf("the rates are %+v", got.rates)
	}
	if got.Total.Created != 9 || len(got.Queues) != 1 || len(got.Types) != 1 {
		t.Errorf("the sums are %+v, %+v and %+v", got.Total, got.Queues, got.Types)
	}
}

func TestClip(t *testing.T) {
	if got := clip("payload", json.RawMessage(`{"n": 1.0}`)); got.Text != "{\n  \"n\": 1.0\n}" || got.Size != 0 {
		t.Errorf("clipped to %+v", got)
	}
	long := json.RawMessage(`"` + strings.Repeat("ä", maxDocumentBytes) + `"`)
	if got := clip("payload", long); got.Size != len(long) || len(got.Text) != maxDocumentBytes-1 || strings.ContainsRune(got.Text, '\uFFFD') {
		t.Errorf("clipped to %d of %d bytes", len(got.Text), got.Size)
	}
}

func TestBusiest(t *testing.T) {
	var sizes []int64
	for i := range maxListed + 5 {
		sizes = append(sizes, int64(i))
	}
	itself := func(n int64) int64 { return n }
	if got := busiest(sizes, itself); len(got) != maxListed || got[0] != 5 || got[maxListed-1] != maxListed+4 {
		t.Errorf("picked %v", got)
	}
	if got := busiest(make([]int64, maxListed+5), itself); len(got) != maxListed {
		t.Errorf("picked %d of equal ones", len(got))
	}
	if got := busiest(append(make([]int64, maxListed), 7), itself); len(got) != maxListed || got[maxListed-1] != 7 {
		t.Errorf("picked %v, want the only busy entry last", got)
	}
	if got := busiest(sizes[:3], itself); len(got) != 3 {
		t.Errorf("picked %v of 3", got)
	}
}

func TestNeutralize(t *testing.T) {
	for page, want := range map[string]string{
		"<p>a\tb\r\nc, עברית</p>":                  "<p>a\tb\r\nc, עברית</p>",
		"<p>\x1b[31mred\x1b[0m \x1b]0;x\a</p>":     `<p>red \u001b]0;x\u0007</p>`,
		"<a title=\"\u202e\">\u009b\u2066\x7f</a>": `<a title="\u202e">\u009b\u2066\u007f</a>`,
		"<input value=\"a\u202e\x1b[0m\">\u202e":   "<input value=\"a\u202e\x1b[0m\">" + `\u202e`,
	} {
		if got := string(neutralize([]byte(page))); got != want {
			t.Errorf("neutralize(%q) = %q, want %q", page, got, want)
		}
	}
}

// withOffers builds buttons from Finding.Actions. A name, such as a queue's, must appear intact in the button's URL.
func TestOffersKeepNames(t *testing.T) {
	const name, literal = "it's `pgqueue.retry(` \\", "\"it's `pgqueue.retry(` \\\\\""
	escaped := url.QueryEscape(name)
	for action, want := range map[string]string{
		`"resume", "queue": NAME`:                                "pause?do=resume&queue=" + escaped,
		`"pause", "task_names": [NAME]`:                          "pause?do=pause&type=" + escaped,
		`"discard", "statuses": ["READY"], "task_names": [NAME]`: "sweeps?do=discard&name=" + escaped + "&status=READY",
		`"change", "statuses": ["READY"], "queue": NAME`:         "sweeps?do=change&queue=" + escaped + "&status=READY",
		// no button, because this fairness key is not paused
		`"resume", "fairness_key": NAME`: "",
		// no button, because it would ignore a part of the scope
		`"discard", "statuses": ["READY"], "filter_of_a_later_release": NAME`: "",
	} {
		var got []string
		found := pgqueue.Finding{Actions: []byte(`[{"action": ` + strings.ReplaceAll(action, "NAME", literal) + "}]")}
		for _, f := range withOffers([]pgqueue.Finding{found}, pauses{{"queue", name}}) {
			for _, offer := range f.Offers {
				got = append(got, offer.URL)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s offers %q, want %q", action, got, want)
		}
	}
}

// If expire is called during a refresh, that refresh may have missed the change. The next read must then start another refresh immediately,
// without the usual pause between refreshes.
func TestCacheExpiresDuringRefresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBackground()
		defer b.close()
		refreshes := 0
		c := newCache(b, func(context.Context) (*int, error) {
			time.Sleep(time.Minute)
			refreshes++
			return new(refreshes), nil
		})
		start := time.Now()
		c.read(t.Context())
		c.expire()
		b.all.Wait()
		if n, fresh := c.read(t.Context()); *n != 1 || !fresh.At.Equal(start) {
			t.Errorf("read refresh %d from %s, want the first from %s", *n, fresh.At, start)
		}
		if b.all.Wait(); refreshes != 2 {
			t.Errorf("%d refreshes, want 2", refreshes)
		}
	})
}

// One slow refresh, such as one that waited for a lock, does not delay the next. Only two in a row show that refreshing is expensive.
func TestCachePausesAfterTwoSlowRefreshes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBackground()
		defer b.close()
		var takes time.Duration
		c := newCache(b, func(context.Context) (*int, error) {
			time.Sleep(takes)
			return new(0), nil
		})
		for i, step := range []struct{ takes, pause time.Duration }{
			{time.Minute, 0}, {time.Second, 19 * time.Second}, {time.Minute, 19 * time.Second}, {time.Minute, 19 * time.Minute},
		} {
			takes = step.takes
			c.read(t.Context())
			b.all.Wait()
			if pause := time.Until(c.due); pause != step.pause {
				t.Errorf("the pause after refresh %d is %s, want %s", i+1, pause, step.pause)
			}
			time.Sleep(time.Until(c.due))
		}
	})
}

func TestTimelineShowsStepsBeforeTheirAttemptFails(t *testing.T) {
	at := func(second int) *time.Time { return new(time.Date(2030, 1, 31, 12, 0, second, 0, time.UTC)) }
	task := &pgqueue.TaskInfo{Status: pgqueue.Failed, CreatedAt: *at(0), FinishedAt: at(3)}
	attempts := []pgqueue.Attempt{{Attempt: 1, StartedAt: at(1), FinishedAt: *at(3)}}
	steps := []pgqueue.StepInfo{{Name: "charge", SavedAt: at(2)}}
	if events := timeline(task, attempts, steps, pgqueue.Expiry{}); len(events) != 4 || events[1].Step != "charge" || events[2].Title != "Attempt 1 failed" {
		t.Errorf("the events are %+v", events)
	}
}
