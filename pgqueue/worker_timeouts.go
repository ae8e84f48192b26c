package pgqueue

import (
	"time"

	"github.com/pgqueue/pgqueue/internal/conn"
)

// callTimeout is the timeout for one of the worker's own database calls, which might otherwise hang forever on a dead connection. It is a
// third of the lease's duration, but at most maxCallTimeout, so that a hung call does not stall a worker with a long lease.
// A slow server gets longer; see conn.DB.WithTimeout.
func (w *Worker) callTimeout() time.Duration { return min(w.config.Lease/3, maxCallTimeout) }

// claimTimeout is the timeout for one claim. The worker also counts as unhealthy once its claims have been failing for this long.
func (w *Worker) claimTimeout() time.Duration { return 3 * w.callTimeout() }

// retryPeriod is the time in which a worker repeats a write that fails. It is WorkerConfig.Lease, and grows like the timeouts if the server
// is slow. It always allows a second try, because a first one on a dead connection may have been given the whole time.
type retryPeriod struct {
	w     *Worker
	start time.Time
	lag   conn.Lag
	tries int
}

func (w *Worker) beginRetries() retryPeriod { return retryPeriod{w: w, start: time.Now()} }

// over is called after each failed try.
func (p *retryPeriod) over() bool {
	p.lag = max(p.lag, p.w.db.Lag())
	p.tries++
	return p.tries > 1 && time.Since(p.start) > p.lag.Timeout(p.w.config.Lease)
}
