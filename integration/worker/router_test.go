package integration_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func (e *env) routed(t *testing.T, config pgqueue.RouterConfig) (*pgqueue.Client, *pgqueue.Router) {
	t.Helper()
	router, err := pgqueue.NewRouter(e.pool, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(router.Close)
	client, err := pgqueue.NewClient(t.Context(), e.pool, pgqueue.Config{Router: router, Logger: testLog(t)})
	if err != nil {
		t.Fatal(err)
	}
	return client, router
}

// N3: a Router sends tasks to the node that namespace_node returns, and falls back to the client's pool if there is no such node or it is
// unreachable. The test simulates each node with a separate database, so it can see which node received a task.
func TestN3_Router(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "it replaces namespace_node")
	t.Parallel()
	const unreachable = 3
	e, nodes := newEnv(t), map[uint16]*env{1: newEnv(t), 2: newEnv(t)}
	client, router := e.routed(t, pgqueue.RouterConfig{RefreshInterval: time.Millisecond, ConfigureNode: func(c *pgxpool.Config) {
		if node := nodes[c.ConnConfig.Port]; node != nil {
			c.ConnConfig = node.pool.Config().ConnConfig
		} else {
			c.BeforeConnect = func(context.Context, *pgx.ConnConfig) error { return errors.New("unreachable") }
		}
	}})
	reaches := func(want *env) {
		t.Helper()
		for deadline := time.Now().Add(waitTimeout); ; {
			receipt, err := plainJob.Enqueue(t.Context(), client, job{1})
			if err != nil || time.Now().After(deadline) {
				t.Fatalf("no task reached %s: %v", want.db.Name, err)
			}
			if value[bool](t, want.pool, "select exists (select from pgqueue.task where id = $1::uuid)", receipt.TaskID.String()) {
				return
			}
		}
	}
	reaches(e)
	for _, port := range []uint16{1, 2, unreachable, 1} {
		exec(t, e.pool, fmt.Sprintf(`create or replace function pgqueue.namespace_node(namespace text default null) returns setof pgqueue.node_address
			language sql as $$ select 'node.invalid', %d $$`, port))
		if port == unreachable {
			reaches(e)
		} else {
			reaches(nodes[port])
		}
	}
	router.Close()
	reaches(e)
	if _, err := pgqueue.NewClient(t.Context(), nodes[1].pool, pgqueue.Config{Router: router}); !errors.Is(err, pgqueue.ErrInvalidArgument) {
		t.Errorf("a router of another pool: %v", err)
	}
}
