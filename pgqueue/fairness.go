package pgqueue

import (
	"context"

	"github.com/pgqueue/pgqueue/gen"
)

// WithFairnessKey overrides the type's fairness key. See [Request.FairnessKey].
func WithFairnessKey(key string) EnqueueOption { return func(r *Request) { r.FairnessKey = key } }

// SetFairnessWeight sets how many tasks a fairness key, or each key of a class such as "tenant:*", starts in one turn:
// from 1 to 100. It also applies to tasks that are already enqueued.
func (c *Client) SetFairnessWeight(ctx context.Context, key string, weight int) error {
	return c.setFairnessWeight(ctx, key, &weight)
}

// ResetFairnessWeight removes the weight of a key or class. A key then has the weight of its class, or 1.
func (c *Client) ResetFairnessWeight(ctx context.Context, key string) error {
	return c.setFairnessWeight(ctx, key, nil)
}

func (c *Client) setFairnessWeight(ctx context.Context, key string, weight *int) error {
	_, err := auditedCall(ctx, c, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.SetFairnessWeight(ctx, db, gen.SetFairnessWeightParams{Key: key, Weight: weight, Namespace: &c.namespace})
	})
	return err
}

// ListFairnessWeights returns the weights that have been set, ordered by key.
func (c *Client) ListFairnessWeights(ctx context.Context) ([]WeightRule, error) {
	return call(ctx, c, func(db gen.DB) ([]WeightRule, error) {
		return gen.ListFairnessWeights(ctx, db, gen.ListFairnessWeightsParams{Namespace: &c.namespace})
	})
}

// ListFairnessKeys returns the fairness keys with the largest backlog or the longest wait. It reads all pending tasks.
func (c *Client) ListFairnessKeys(ctx context.Context, filter FairnessFilter) (_ []FairnessStat, err error) {
	if filter.Namespace, err = c.ownNamespace(filter.Namespace); err != nil {
		return nil, err
	}
	return call(ctx, c, func(db gen.DB) ([]FairnessStat, error) { return gen.ListFairnessKeys(ctx, db, filter) })
}
