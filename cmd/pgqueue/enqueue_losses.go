package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// lossCause is why a line that the database has accepted will not run.
type lossCause int

const (
	failedWindow lossCause = iota
	earlierLine
	newerPayload
	otherTask
	expiredLine
)

var lossTexts = [...]string{
	failedWindow: "the window key belongs to a task that was not successful",
	earlierLine:  "the key was taken earlier in the import, so the earlier payload runs instead",
	newerPayload: "the key's pending task has a payload that is at least as new",
	otherTask:    "another task has the key",
	expiredLine:  "the expiry has passed",
}

// shownLosses is the number of lines that a warning names.
const shownLosses = 5

// losses collects the lines of a file that will not run, and those that may run too late.
type losses struct {
	counts [len(lossTexts)]int64
	first  [len(lossTexts)][]string
	// began is when the first line created a task.
	began time.Time
	// latest has the tasks that will run LATEST lines.
	latest []pgqueue.TaskID
}

func (l *losses) add(number int, r pgqueue.Request, from origin, receipt pgqueue.Receipt) {
	reused := receipt.Disposition == pgqueue.Reused
	if from.Latest && !reused {
		l.latest = append(l.latest, receipt.TaskID)
	}
	if receipt.Created() && l.began.IsZero() {
		l.began = receipt.CreatedAt
	}
	var cause lossCause
	switch {
	case receipt.Created() && !r.ExpiresAt.IsZero() && !r.ExpiresAt.After(receipt.CreatedAt):
		cause = expiredLine
	case !reused:
		return
	case receipt.DuplicateMatch == pgqueue.MatchWindow && unsuccessful(receipt.Status):
		cause = failedWindow
	case from.Latest && receipt.DuplicateMatch == pgqueue.MatchActive:
		cause = newerPayload
		if !r.ExpiresAt.IsZero() && r.ExpiresAt.Before(time.Now()) { // this receipt does not have the server's time
			cause = expiredLine
		}
	case !l.began.IsZero() && !receipt.CreatedAt.Before(l.began):
		cause = earlierLine
	default:
		cause = otherTask
	}
	if l.counts[cause]++; len(l.first[cause]) < shownLosses {
		l.first[cause] = append(l.first[cause], strconv.Itoa(number))
	}
}

func unsuccessful(status pgqueue.TaskStatus) bool {
	return status == pgqueue.Failed || status == pgqueue.Lost || status == pgqueue.Discarded
}

// warn prints a warning for each cause. noun is "line" or "item".
func (l *losses) warn(a *app, noun string) {
	for cause, n := range l.counts {
		if n == 0 {
			continue
		}
		numbers := noun + " " + l.first[cause][0]
		if n > 1 {
			numbers = noun + "s " + strings.Join(l.first[cause], ", ")
		}
		if n > shownLosses {
			numbers += ", ..."
		}
		a.note(fmt.Sprintf("warning: %s will not run (%s): %s", plural(n, noun), numbers, lossTexts[cause]))
	}
}

func (l *losses) warnOfOutdated(ctx context.Context, a *app, c *pgqueue.Client) error {
	if len(l.latest) == 0 {
		return nil
	}
	outdated, err := bulk.Outdated(ctx, c, l.latest)
	if conn.Denied(err) { // a producer may import, but not read tasks
		a.note("this role cannot check whether newer LATEST payloads have run since the export")
		return nil
	}
	a.warnOfOutdated(outdated)
	return err
}
