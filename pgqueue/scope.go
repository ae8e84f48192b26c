package pgqueue

import (
	"cmp"
	"context"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// DeclareScope sets a resource key's concurrency limit, its rate limit or both, with immediate effect on all workers; see
// pgqueue.declare_scope. It keeps a limit that options omits, unless options.KnownSettings lists it. With a release number, or without any
// limit, it replaces both. An undeclared key has capacity 1, and a rate raises that default to 1,000. So a first rate without a capacity
// fails with [ErrInvalidState] if pending tasks may have the key.
// The client's database role needs the privileges that pgqueue.grant_admin grants.
func (c *Client) DeclareScope(ctx context.Context, options ScopeOptions) (err error) {
	if options.Namespace, err = c.ownNamespace(options.Namespace); err != nil {
		return err
	}
	options.Release = cmp.Or(options.Release, c.release)
	return c.declare(ctx, declared{options.Release, "scope", []string{options.Key}}, func(db gen.DB) error {
		return gen.DeclareScope(ctx, db, options)
	})
}

// CloseScope prevents tasks with the given resource key from starting until delay has elapsed. The key can also be a class of keys, such as
// "api:*". Running tasks continue. If the key is already closed, it stays closed until the later of the old and the new end time, except
// that a delay of 0 reopens it immediately. Handlers can close keys with Snooze and RetryAfter.
func (c *Client) CloseScope(ctx context.Context, key string, delay time.Duration) error {
	c.warnOfDelayUnit(ctx, "", "CloseScope", delay)
	_, err := auditedCall(ctx, c, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.CloseScope(ctx, db, gen.CloseScopeParams{Key: key, Delay: &delay, Namespace: &c.namespace})
	})
	return err
}

// ScopeDeclaration holds the settings made directly on a resource key, or on a class of keys such as "tenant:*". A nil field means that the
// setting is inherited from the key's class or has its default.
type ScopeDeclaration struct {
	Capacity, Rate *int
	Per            *time.Duration
	ClosedUntil    *time.Time
}

// DeclaredScope returns what [Client.DeclareScope] and [Client.CloseScope] have set directly on this key. It omits the settings that a key
// such as "tenant:42" inherits from its class, "tenant:*". [Client.ExplainScope] returns the limits in effect.
func (c *Client) DeclaredScope(ctx context.Context, key string) (ScopeDeclaration, error) {
	declared, err := call(ctx, c, func(db gen.DB) (gen.ScopeDeclaration, error) {
		return gen.GetScope(ctx, db, gen.GetScopeParams{Key: key, Namespace: &c.namespace})
	})
	return ScopeDeclaration(declared), err
}

// ExplainScope returns a resource key's limits, its running tasks and the number of tasks that wait for it. If the key is closed (see
// [Client.CloseScope]) or has exhausted its rate limit, the result also includes when tasks can start again.
func (c *Client) ExplainScope(ctx context.Context, key string) (ScopeState, error) {
	return call(ctx, c, func(db gen.DB) (ScopeState, error) {
		return gen.ExplainScope(ctx, db, gen.ExplainScopeParams{Key: key, Namespace: &c.namespace})
	})
}

// ListScopes returns the resource keys that are declared or are blocking tasks, and the declared classes of keys, such as "tenant:*". Those
// that block the most tasks are listed first. limit is the maximum number of results, from 1 to 1,000.
func (c *Client) ListScopes(ctx context.Context, limit int) ([]ScopeState, error) {
	return call(ctx, c, func(db gen.DB) ([]ScopeState, error) {
		return gen.ListScopes(ctx, db, gen.ListScopesParams{MaxScopes: &limit, Namespace: &c.namespace})
	})
}
