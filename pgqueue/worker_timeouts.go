package pgqueue

import "time"

// callTimeout is the timeout for one of the worker's own database calls, which might otherwise hang forever on a dead connection. It is a
// third of the lease's duration, but at most maxCallTimeout, so that a hung call does not stall a worker with a long lease.
// A slow server gets longer; see conn.DB.WithTimeout.
func (w *Worker) callTimeout() time.Duration { return min(w.config.Lease/3, maxCallTimeout) }

// claimTimeout is the timeout for one claim. The worker also counts as unhealthy once its claims have been failing for this long.
func (w *Worker) claimTimeout() time.Duration { return 3 * w.callTimeout() }
