package pgqueue

import (
	"context"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// ScopeOptions are the limits of a resource key such as "tenant:42", or of a class such as "tenant:*", which stands for all keys that begin
// with "tenant:" and counts for what their own declarations leave open. Capacity is how many tasks with the key run at once, from 0 to
// 1,000. Rate is how many start within any time as long as Per.
type ScopeOptions = gen.DeclareScopeParams

// DeclareScope limits how many tasks with a resource key run at once, or start within a time. It replaces what was declared before, and holds
// at once for all workers; see pgqueue.declare_scope. Without limits it takes the declaration back. A key that nobody declared has capacity 1.
func (c *Client) DeclareScope(ctx context.Context, options ScopeOptions) (err error) {
	if options.Namespace, err = c.ownNamespace(options.Namespace); err != nil {
		return err
	}
	_, err = call(ctx, c, func(db gen.DB) (struct{}, error) { return struct{}{}, gen.DeclareScope(ctx, db, options) })
	return err
}

// CloseScope lets no task with a resource key start for so long, or with a class of keys; those that run go on. Of two calls the one that ends
// later counts. 0 opens it. A handler closes keys with Snooze and RetryAfter.
func (c *Client) CloseScope(ctx context.Context, key string, delay time.Duration) error {
	_, err := call(ctx, c, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.CloseScope(ctx, db, gen.CloseScopeParams{Key: key, Delay: &delay, Namespace: &c.namespace})
	})
	return err
}

// ExplainScope tells why tasks with a resource key wait: its limits, who takes up its places, how many wait, and when it opens.
func (c *Client) ExplainScope(ctx context.Context, key string) (ScopeState, error) {
	return call(ctx, c, func(db gen.DB) (ScopeState, error) {
		return gen.ExplainScope(ctx, db, gen.ExplainScopeParams{Key: key, Namespace: &c.namespace})
	})
}

// ListScopes returns at most so many resource keys and classes: those that keep back most tasks first, then others that were declared.
func (c *Client) ListScopes(ctx context.Context, most int) ([]ScopeState, error) {
	return call(ctx, c, func(db gen.DB) ([]ScopeState, error) {
		return gen.ListScopes(ctx, db, gen.ListScopesParams{MaxScopes: &most, Namespace: &c.namespace})
	})
}
