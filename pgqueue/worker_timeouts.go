package pgqueue

import (
	"time"

	"github.com/pgqueue/pgqueue/internal/conn"
)

// usualTimeout is the timeout for one of the worker's own database calls, which might otherwise hang forever on a dead connection. It is a
// third of the lease's duration, but at most maxCallTimeout, so that a hung call does not stall a worker with a long lease.
func (w *Worker) usualTimeout() time.Duration { return min(w.config.Lease/3, maxCallTimeout) }

// callTimeout is usualTimeout, or more while the server is slow.
func (w *Worker) callTimeout() time.Duration { return w.db.Lag().Timeout(w.usualTimeout()) }

// roundTimeout is the shortest timeout for a round of maintenance, whose work does not shrink with the lease.
func (w *Worker) roundTimeout() time.Duration { return max(w.callTimeout(), time.Second) }

// claimTimeout is the timeout for one claim. The worker also counts as unhealthy once its claims have been failing for this long.
func (w *Worker) claimTimeout() time.Duration { return 3 * w.usualTimeout() }

// retryPeriod is the time in which a worker repeats a write that fails. It is WorkerConfig.Lease, and grows like the timeouts if the server
// is slow at any try. Otherwise one try on a dead connection could use it up.
type retryPeriod struct {
	w     *Worker
	start time.Time
	lag   conn.Lag
}

func (w *Worker) beginRetries() retryPeriod { return retryPeriod{w: w, start: time.Now()} }

// nextTimeout returns the timeout of the try that begins now.
func (p *retryPeriod) nextTimeout() time.Duration {
	lag := p.w.db.Lag()
	p.lag = max(p.lag, lag)
	return lag.Timeout(p.w.usualTimeout())
}

func (p *retryPeriod) over() bool {
	return time.Since(p.start) > max(p.lag, p.w.db.Lag()).Timeout(p.w.config.Lease)
}
