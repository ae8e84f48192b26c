package conn

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// L16: an outage of 17 s logs at most three lines, regardless of how many calls fail. A long outage is logged at growing intervals, and a
// flapping connection does not flood the log.
func TestL16_OutageLogLines(t *testing.T) {
	for name, c := range map[string]struct {
		away, between time.Duration
		outages, want int
	}{
		"a short one":        {2 * time.Second, 0, 1, 2},
		"one of 17 s":        {17 * time.Second, 0, 1, 3},
		"one of an hour":     {time.Hour, 0, 1, 8},
		"one an hour":        {17 * time.Second, time.Hour, 5, 15},
		"ten times a minute": {3 * time.Second, 3 * time.Second, 600, 20},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				outage := &Outage{Log: slog.New(slog.NewTextHandler(&log, nil)), Lost: "lost", Back: "back"}
				for range c.outages {
					hanging := time.Now()
					for end := time.Now().Add(c.away); time.Now().Before(end); {
						begun := time.Now()
						time.Sleep(100 * time.Millisecond)
						for range 3 {
							outage.Fail(begun, errors.New("refused"))
						}
						outage.Succeed(hanging) // this call began before the failures, so its success must not end the outage
					}
					outage.Succeed(time.Now())
					outage.Fail(hanging, errors.New("timeout"))
					time.Sleep(c.between)
				}
				if n := strings.Count(log.String(), "\n"); n > c.want || strings.Count(log.String(), "msg=back") == 0 {
					t.Errorf("%d lines, want %d and a good end:\n%s", n, c.want, &log)
				}
			})
		})
	}
}
