package pgqueue

import (
	"context"

	"github.com/pgqueue/pgqueue/gen"
)

// WithdrawRelease rolls back the declarations of a release (see [Config.Release]) to those of the highest remaining one, and makes the
// database ignore what that release declares from now on. Declarations that no other release has made stay. It returns [ErrInvalidState] if
// the release has declared nothing.
func (c *Client) WithdrawRelease(ctx context.Context, release int64) error {
	return c.withdrawRelease(ctx, gen.WithdrawReleaseParams{Release: release, Namespace: &c.namespace})
}

// ReinstateRelease undoes [Client.WithdrawRelease], so that the release can be deployed again under the same number.
func (c *Client) ReinstateRelease(ctx context.Context, release int64) error {
	return c.withdrawRelease(ctx, gen.WithdrawReleaseParams{Release: release, Undo: new(true), Namespace: &c.namespace})
}

func (c *Client) withdrawRelease(ctx context.Context, p gen.WithdrawReleaseParams) error {
	_, err := auditedCall(ctx, c, func(db gen.DB) (struct{}, error) { return struct{}{}, gen.WithdrawRelease(ctx, db, p) })
	return err
}

// RestoreDeclaration declares something again as its release declared it, after an operator or a program has changed it without a release
// number. kind and name are those of its [DeclarationState].
func (c *Client) RestoreDeclaration(ctx context.Context, kind, name string) error {
	_, err := auditedCall(ctx, c, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.RestoreDeclaration(ctx, db, gen.RestoreDeclarationParams{Kind: kind, Name: name, Namespace: &c.namespace})
	})
	return err
}

// ListDeclarations returns what has been declared, removed or ended with a release number, sorted by kind and name.
func (c *Client) ListDeclarations(ctx context.Context) ([]DeclarationState, error) {
	return call(ctx, c, func(db gen.DB) ([]DeclarationState, error) {
		return gen.ListDeclarations(ctx, db, gen.ListDeclarationsParams{Namespace: &c.namespace})
	})
}

// declared identifies the declarations that one call makes, as pgqueue.list_declarations names them.
type declared struct {
	release *int64
	kind    string
	names   []string
}

func (c *Client) declared(kind string, names ...string) declared {
	return declared{c.release, kind, names}
}

// declare runs f, which makes the declarations d, and logs those that the database has ignored.
func (c *Client) declare(ctx context.Context, d declared, f func(db gen.DB) error) error {
	_, err := auditedCall(ctx, c, func(db gen.DB) (struct{}, error) { return struct{}{}, f(db) })
	if err == nil {
		c.logIgnored(ctx, d)
	}
	return err
}

// logIgnored logs the declarations that the database has ignored, and reports whether there are any. It cannot rely on server notices,
// which the application's pool may drop. If the query fails, it only logs the error, because the declarations have been made.
func (c *Client) logIgnored(ctx context.Context, d declared) bool {
	if d.release == nil {
		return false
	}
	ignored, err := call(ctx, c, func(db gen.DB) (bool, error) { return c.logIgnoredIn(ctx, db, d) })
	if err != nil {
		c.log.WarnContext(ctx, "could not check whether declarations were ignored", "error", err)
	}
	return ignored
}

// logIgnoredIn is logIgnored for a connection or transaction. d must have a release.
func (c *Client) logIgnoredIn(ctx context.Context, db gen.DB, d declared) (bool, error) {
	p := gen.DeclarationWarningsParams{Kind: d.kind, Names: d.names, Release: *d.release, Namespace: &c.namespace}
	warnings, err := gen.DeclarationWarnings(ctx, db, p)
	for _, warning := range warnings {
		c.log.WarnContext(ctx, "declaration ignored", "warning", warning)
	}
	return len(warnings) > 0, err
}
