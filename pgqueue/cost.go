package pgqueue

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/pgqueue/pgqueue/gen"
)

// maxCost is the highest cost or usage that the database accepts.
const maxCost = 1_000_000_000

// WithResourceCost sets how much of a resource key's rate each start of the task uses; see [Request.ResourceCosts]. The type's costs for
// other keys still apply.
func WithResourceCost(key string, cost int) EnqueueOption {
	return func(r *Request) {
		costs := make(map[string]int, len(r.ResourceCosts)+1) // the type may return the same map for every task
		maps.Copy(costs, r.ResourceCosts)
		costs[key] = cost
		r.ResourceCosts = costs
	}
}

// ReportUsage reports how much of a resource key's rate this attempt has really used so far, in place of its cost. What it did not use is
// free for other tasks immediately, and an excess counts against the rate from now. total replaces any earlier report of the attempt, so
// the call is safe to repeat.
//
// Call it before the handler returns, and before it commits [Task.CompleteTx]. It returns [ErrLeaseLost] if this run no longer holds the
// task. If the task does not have the key, as when an earlier release enqueued it, the report is ignored, with one warning per task type.
func (t *Task[T]) ReportUsage(ctx context.Context, key string, total int) error {
	usage := map[string]int{key: total}
	if err := checkCosts("usage", usage); err != nil || t.client == nil {
		return err
	}
	if !slices.Contains(t.run.ResourceKeys, key) {
		if _, warned := t.run.worker.warnedOfUsage.LoadOrStore(t.Name, true); !warned {
			t.Logger().Warn("usage ignored, because the task does not have this resource key", "key", key)
		}
		return nil
	}
	_, err := taskCall(ctx, t.run.worker, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.ReportUsage(ctx, db, gen.ReportUsageParams{
			TaskID: t.ID, LeaseNumber: t.LeaseNumber, Usage: encodeCosts(usage), Namespace: &t.client.namespace,
		})
	})
	return err
}

// ExplainRate returns how much of a resource key's rate is used or reserved, and how many tasks cost more than all of it.
func (c *Client) ExplainRate(ctx context.Context, key string) (RateState, error) {
	return call(ctx, c, func(db gen.DB) (RateState, error) {
		return gen.ExplainRate(ctx, db, gen.ExplainRateParams{Key: key, Namespace: &c.namespace})
	})
}

func checkCosts(what string, costs map[string]int) error {
	for key, cost := range costs {
		if !utf8.ValidString(key) || hasNUL(key) {
			return invalidArgument("%s has a key that is not valid text: %q", what, key)
		}
		if cost < 0 || cost > maxCost {
			return invalidArgument("%s has %d for %q, it must be a whole number from 0 to %d", what, cost, key, maxCost)
		}
	}
	return nil
}

func encodeCosts(costs map[string]int) json.RawMessage {
	if len(costs) == 0 {
		return nil
	}
	text, _ := json.Marshal(costs) // strings and integers cannot fail
	return text
}
