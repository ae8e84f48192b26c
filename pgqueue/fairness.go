package pgqueue

import (
	"cmp"
	"context"

	"github.com/pgqueue/pgqueue/gen"
)

// WithFairnessKey overrides the type's fairness key. See [Request.FairnessKey]. An empty key has no effect.
func WithFairnessKey(key string) EnqueueOption {
	return func(r *Request) { r.FairnessKey = cmp.Or(key, r.FairnessKey) }
}

// SetFairnessWeight sets the weight of a fairness key, from 1 to 100. Keys take turns, and the weight is the number of a key's tasks that
// start in each of its turns. key can also be a class such as "tenant:*", which sets the weight of each key with that prefix. The weight
// also applies to tasks that are already enqueued.
func (c *Client) SetFairnessWeight(ctx context.Context, key string, weight int) error {
	return c.setFairnessWeight(ctx, key, &weight)
}

// ResetFairnessWeight removes a weight that [Client.SetFairnessWeight] has set for a key or class. A key without its own weight uses the
// weight of its class, or 1 if the class has none.
func (c *Client) ResetFairnessWeight(ctx context.Context, key string) error {
	return c.setFairnessWeight(ctx, key, nil)
}

func (c *Client) setFairnessWeight(ctx context.Context, key string, weight *int) error {
	p := gen.SetFairnessWeightParams{Key: key, Weight: weight, Namespace: &c.namespace, Release: c.release}
	return c.declare(ctx, c.declared("weight", key), func(db gen.DB) error { return gen.SetFairnessWeight(ctx, db, p) })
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
