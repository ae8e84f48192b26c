package pgqueueui

import (
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/pgqueue/pgqueue/internal/parse"
)

// period is a time range that the overview can show.
type period struct {
	Code, Label string
	// Last is the text that follows "in the last" on the page, and Per is the text that follows "tasks per".
	Last, Per string
	// Layout is the time.Format layout for the start of a chart's time bucket, and Ticks is the number of buckets between axis labels.
	Layout string
	Ticks  int

	length, step time.Duration
}

const day = 24 * time.Hour

var periods = []period{
	{"1h", "1 hour", "hour", "minute", "15:04", 10, time.Hour, time.Minute},
	{"24h", "24 hours", "24 hours", "hour", "15:04", 6, day, time.Hour},
	{"7d", "7 days", "7 days", "3 hours", "Mon 15:04", 16, 7 * day, 3 * time.Hour},
	{"30d", "30 days", "30 days", "UTC day", "Jan 2", 7, 30 * day, day},
}

func parsePeriod(text string) (period, error) {
	if text == "" {
		return periods[0], nil
	}
	if length, err := parse.Duration(text); err == nil {
		for _, p := range periods {
			if p.length == length {
				return p, nil
			}
		}
	}
	return period{}, userError{http.StatusBadRequest, "There is no period " + strconv.Quote(text) + ". Choose 1h, 24h, 7d or 30d."}
}

// start returns the start time of the period's first time bucket. The period ends with the bucket that contains the time now.
func (p period) start(now time.Time) time.Time { return now.Truncate(p.step).Add(p.step - p.length) }

// steps returns the number of time buckets in the period's charts. Charts with one-minute buckets omit the current bucket, which is
// incomplete. All other charts include it.
func (p period) steps() int {
	if p.step == time.Minute {
		return chartMinutes
	}
	return int(p.length / p.step)
}

// Format returns the label of the time bucket that starts at the given time. The label uses UTC if each bucket is one day long, and local
// time otherwise.
func (p period) Format(at time.Time) string {
	if p.step == day {
		return at.UTC().Format(p.Layout)
	}
	return at.In(time.Now().Location()).Format(p.Layout)
}

// Periods lists the periods to choose from.
func (selection) Periods() []period { return periods }

// Link returns the URL of the overview page for the period p, with the same queue and task type filter as s.
func (s selection) Link(p period) string {
	query := url.Values{"period": {p.Code}}
	if s.Queue != "" {
		query.Set("queue", s.Queue)
	}
	if s.Type != "" {
		query.Set("type", s.Type)
	}
	return "./?" + query.Encode()
}
