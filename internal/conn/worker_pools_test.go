package conn

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// After a failure, a worker's calls share the connection for claims only if they would otherwise open a new one.
func TestPoolAfterFailure(t *testing.T) {
	for name, test := range map[string]struct{ cancelled, idleConn, borrows bool }{
		"no other connection is open": {borrows: true},
		"another connection is idle":  {idleConn: true},
		"a worker has stopped":        {cancelled: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				route, _ := slowPrimary(t, 0)
				claims, err := pgxpool.NewWithConfig(t.Context(), route.pool.Config())
				noError(t, err)
				defer claims.Close()
				w := &workerPools{route: route, pool: route.pool, claims: claims}

				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				err = w.use(ctx, Worker, func(*pgx.Conn) error {
					if test.cancelled {
						cancel()
					}
					return errors.Join(io.ErrUnexpectedEOF, ctx.Err())
				})
				if !errors.Is(err, io.ErrUnexpectedEOF) {
					t.Fatalf("the call returned %v", err)
				}
				if !test.idleConn {
					w.pool.Reset()
				}
				synctest.Wait()
				for _, p := range []Purpose{Worker, reserved} {
					if borrows := w.poolFor(p) == claims; borrows != test.borrows {
						t.Errorf("purpose %d borrows: %t, want %t", p, borrows, test.borrows)
					}
				}
			})
		})
	}
}
