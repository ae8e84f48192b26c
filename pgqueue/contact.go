package pgqueue

import (
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// firstReminder is how long an outage lasts before it is mentioned again. Then it takes three times as long each time.
	firstReminder = 10 * time.Second
	// calm is how long all must have gone well for the next outage to be mentioned at once.
	calm = time.Minute
)

// contact writes an outage to the log when it begins, now and then while it lasts, and when it is over, however many calls notice it.
type contact struct {
	log        *slog.Logger
	lost, back string // what it writes

	mu     sync.Mutex
	since  time.Time // when the first call that failed had begun; zero while all is well
	failed time.Time // when the last one failed
	over   time.Time // when the last outage was over
	told   bool      // this outage is in the log
	next   time.Time // when to write again
	pause  time.Duration
}

// succeed is for a call that was answered.
func (c *contact) succeed(begun time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.since.IsZero() || begun.Before(c.failed) {
		return
	}
	if c.told {
		c.log.Info(c.back, "away", time.Since(c.since).Round(time.Millisecond).String())
	}
	c.since, c.told, c.over = time.Time{}, false, time.Now()
}

// fail is for one that was not.
func (c *contact) fail(begun time.Time, err error) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if begun.Before(c.over) {
		return // it has hung since the last outage
	}
	if c.since.IsZero() {
		c.since = begun
		if now.Sub(c.failed) > calm {
			c.next, c.pause = now, firstReminder
		}
	}
	c.failed = now
	if !now.Before(c.next) {
		c.log.Warn(c.lost, "away", now.Sub(c.since).Round(time.Millisecond).String(), "error", err)
		c.told, c.next, c.pause = true, now.Add(c.pause), 3*c.pause
	}
}

// unanswered tells whether an error means that the database has not answered, in contrast to an answer that is an error.
func unanswered(err error) bool {
	var server *pgconn.PgError
	if !errors.As(err, &server) {
		return err != nil
	}
	// The server stops, starts, has crashed, has no connection left or is no longer the primary.
	return strings.HasPrefix(server.Code, "08") || strings.HasPrefix(server.Code, "57P") || server.Code == "53300" || server.Code == codeReadOnly
}
