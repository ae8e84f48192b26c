package pgqueueui

import (
	"context"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// obstacles are the conditions that stall a task until an operator intervenes: a stuck handler, pauses, or a queue without workers.
type obstacles struct {
	Stuck   *pgqueue.StuckHandler
	Notices pauses
	// Unserved is set if the task is due, and no worker declares its queue. Undeclared then names a worker that declares no queues, if any.
	Unserved   bool
	Undeclared string
}

func (s *Handler) obstacles(ctx context.Context, d *taskData) (o obstacles, err error) {
	if d.Status == pgqueue.Running {
		stuck, err := s.client.StuckHandlers(ctx)
		if i := slices.IndexFunc(stuck, func(h pgqueue.StuckHandler) bool { return h.TaskID == d.ID }); i >= 0 {
			o.Stuck = &stuck[i]
		}
		return o, err
	} else if d.Status != pgqueue.Ready {
		return o, nil
	}
	if o.Notices, err = s.pauses(ctx); err != nil {
		return o, err
	}
	own := pauses{{"queue", d.Queue}, {"type", d.Name}, {"fairness", d.FairnessKey}}
	o.Notices = slices.DeleteFunc(o.Notices, func(t target) bool { return !slices.Contains(own, t) })
	if d.WaitsFor != nil || time.Until(d.RunAfter) > 0 {
		return o, nil
	}
	workers, err := s.client.Workers(ctx)
	if i := slices.IndexFunc(workers, declaresNoQueues); i >= 0 {
		o.Undeclared = workers[i].Worker
	}
	served := declaredQueues(workers)
	o.Unserved = !slices.Contains(served, d.Queue) && !slices.Contains(served, "*")
	return o, err
}

// servedQueues returns the declaredQueues of the current workers.
func (s *Handler) servedQueues(ctx context.Context) ([]string, error) {
	workers, err := s.client.Workers(ctx)
	return declaredQueues(workers), err
}

// declaredQueues returns the queues that the live workers declare. The result includes "*" if a worker serves all queues.
func declaredQueues(workers []pgqueue.WorkerSession) (queues []string) {
	for _, w := range workers {
		if !w.Expired && w.LostAt == nil {
			queues = append(queues, w.Queues...)
		}
	}
	slices.Sort(queues)
	return slices.Compact(queues)
}

// offered returns the actions that can have an effect on the task. It omits the actions that delete a step or signal, because the task page
// shows those buttons next to each step instead.
func (d *taskData) offered(steps []pgqueue.StepInfo) []action {
	status, reason := d.Status, waits.Parse(d.WaitsFor)
	if d.Sequence != nil && d.Sequence.Halts {
		// The task has halted its sequence, and discarding it lets the sequence continue. That works even if the task is already DISCARDED.
		// So always offer the actions of a FAILED task, which include Discard.
		status = pgqueue.Failed
	}
	return slices.DeleteFunc(actionsFor(status), func(a action) bool {
		switch a.Name {
		case "run":
			return time.Until(d.RunAfter) <= 0 || reason.HasTimeout()
		case "cancel":
			return d.CancelRequestedAt != nil
		case "signal":
			return likelySignal(steps) == ""
		case "timeout":
			return !slices.ContainsFunc(d.Reasons, func(r waits.Reason) bool { return r.Kind == waits.Signal })
		}
		return a.Name == "delete-signal" || a.Name == "delete-step"
	})
}

// Repairable reports whether the task's steps and signals can be deleted.
func (d taskData) Repairable() bool { return slices.Contains(repairable, d.Status) }
