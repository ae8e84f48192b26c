package pgqueue

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
)

const (
	// A claim also asks which maintenance jobs are overdue, if the last report is older than staleReport.
	staleReport = time.Second
	// maxUnwatched is how long a worker may go without a report before it makes a call for one. It is longer than the default poll
	// interval, so that an idle worker needs no such call.
	maxUnwatched = 2500 * time.Millisecond
)

// jobBoard passes the database's reports of overdue maintenance jobs to the goroutines that stand by for them.
type jobBoard struct {
	runner     uuid.UUID // identifies the worker in the SQL function run_job
	overdue    sync.Map  // a signal for each job, by name
	reportedAt atomic.Pointer[time.Time]
	reported   signal

	declarations atomic.Pointer[string] // changes when the stored declarations do
}

func newJobBoard() *jobBoard { return &jobBoard{runner: uuid.New(), reported: newSignal()} }

func (b *jobBoard) signal(job string) signal {
	s, _ := b.overdue.LoadOrStore(job, newSignal())
	return s.(signal)
}

// report records which jobs are overdue, in place of the previous report.
func (b *jobBoard) report(jobs []string) {
	b.reportedAt.Store(new(time.Now()))
	for job, s := range b.overdue.Range {
		if !slices.Contains(jobs, job.(string)) {
			s.(signal).reset()
		}
	}
	for _, job := range jobs {
		if strings.HasPrefix(job, "declarations:") {
			b.declarations.Store(&job)
		} else {
			b.signal(job).notify()
		}
	}
	b.reported.notify()
}

func (b *jobBoard) sinceReport() time.Duration { return time.Since(value(b.reportedAt.Load())) }

// await waits until the job is overdue or ctx ends.
func (b *jobBoard) await(ctx context.Context, job string) {
	select {
	case <-b.signal(job):
	case <-ctx.Done():
	}
}

// awaitWatch waits until the job "watch" is overdue, there has been no report for maxUnwatched, or ctx ends.
func (b *jobBoard) awaitWatch(ctx context.Context) {
	for ctx.Err() == nil {
		left := maxUnwatched - b.sinceReport()
		if left <= 0 || b.signal("watch").wait(ctx, left) {
			return
		}
	}
}
