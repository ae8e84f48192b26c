package pgqueue

import (
	"encoding/json"
	"net/http"
	"sync/atomic"
	"time"
)

// Health is a snapshot of a worker's state.
type Health struct {
	// Healthy is true if the worker is running, its lease is valid, its claims succeed, and stuck handlers (see StuckHandlers) do not
	// occupy all of its slots. If Healthy is false, Problem describes the reason.
	Healthy bool   `json:"healthy"`
	Problem string `json:"problem,omitempty"`
	// Running is true during Run. Draining is true if the worker has stopped claiming tasks and is waiting for its handlers to return.
	Running  bool `json:"running"`
	Draining bool `json:"draining"`
	// LeaseValid means that the worker is running and its last heartbeat is recent enough for it to keep its tasks.
	LeaseValid bool `json:"lease_valid"`
	// LastHeartbeat is when the worker last opened or renewed a lease in the database.
	LastHeartbeat time.Time `json:"last_heartbeat,omitzero"`
	// StuckHandlers counts the handlers that still run, and occupy a slot, after their context was cancelled.
	StuckHandlers int `json:"stuck_handlers"`
	// DetachedHandlers counts the handlers that are still running although the worker has ended their attempt and reused their slot; see
	// WorkerConfig.ForceAfter.
	DetachedHandlers int `json:"detached_handlers"`
}

// healthState is the worker state that Health reports.
type healthState struct {
	heartbeat atomic.Pointer[time.Time]
	// claimingSince is the start time of the first claim after the last successful one. It is nil if no such claim has started.
	claimingSince     atomic.Pointer[time.Time]
	claimError        atomic.Pointer[string]
	cannotClaimLogged bool // recordClaim has logged that the worker cannot claim, and no claim has succeeded since
	draining          atomic.Bool
	stuck, detached   atomic.Int64
}

// reset clears the state at the start of a Run. It keeps the count of detached handlers, which may still be running from the previous Run.
func (v *healthState) reset() {
	v.heartbeat.Store(nil)
	v.claimingSince.Store(nil)
	v.claimError.Store(nil)
	v.cannotClaimLogged = false
	v.draining.Store(false)
	v.stuck.Store(0)
}

// Health reports the worker's state without calling the database. It is safe to call at any time, from any goroutine.
func (w *Worker) Health() Health {
	h := Health{
		Running: w.running.Load(), LastHeartbeat: value(w.health.heartbeat.Load()),
		StuckHandlers: int(w.health.stuck.Load()), DetachedHandlers: int(max(w.health.detached.Load(), 0)),
	}
	h.Draining = h.Running && w.health.draining.Load()
	h.LeaseValid = h.Running && time.Since(h.LastHeartbeat) < w.config.Lease
	switch {
	case !h.Running:
		h.Problem = "the worker is not running"
	case !h.LeaseValid:
		h.Problem = "the worker has no valid lease"
	case !h.Draining && w.cannotClaim():
		h.Problem = "the worker cannot claim tasks" + value(w.health.claimError.Load())
	case h.StuckHandlers >= w.config.Concurrency:
		h.Problem = "all handlers are stuck"
	default:
		h.Healthy = true
	}
	return h
}

// cannotClaim reports whether the worker has been trying to claim for at least claimTimeout, and every claim has failed or is still
// hanging.
func (w *Worker) cannotClaim() bool {
	since := w.health.claimingSince.Load()
	return since != nil && time.Since(*since) >= w.claimTimeout()
}

// recordClaim updates the worker's health with the result of a claim. It logs one error once claims have been failing for claimTimeout,
// unless the database is unavailable. After such an error, it also logs the next successful claim.
func (w *Worker) recordClaim(err error) {
	v := &w.health
	if err == nil {
		if v.cannotClaimLogged {
			w.log.Info("claims succeed again")
		}
		v.claimingSince.Store(nil)
		v.claimError.Store(nil)
		v.cannotClaimLogged = false
		return
	}
	if server := serverError(err); server != nil { // report the SQLSTATE but not the message, because health endpoints are often public
		v.claimError.Store(new(" (SQLSTATE " + server.Code + ")"))
	}
	if !v.cannotClaimLogged && w.cannotClaim() && !w.outages.outage.Load() {
		v.cannotClaimLogged = true
		w.log.Error("the worker is unhealthy: it cannot claim tasks", "error", err)
	}
}

// HealthHandler serves [Worker.Health] as JSON, with status 200 if the worker is healthy and 503 if not.
func (w *Worker) HealthHandler() http.Handler {
	return http.HandlerFunc(func(response http.ResponseWriter, _ *http.Request) {
		health := w.Health()
		response.Header().Set("Content-Type", "application/json")
		response.Header().Set("Cache-Control", "no-store")
		if !health.Healthy {
			response.WriteHeader(http.StatusServiceUnavailable)
		}
		if err := json.NewEncoder(response).Encode(health); err != nil {
			w.log.Debug("write health response", "error", err)
		}
	})
}
