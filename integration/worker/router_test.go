package worker_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// N3: a Router sends tasks to the node that namespace_node returns, and falls back to the client's pool if there is no such node or it is
// unreachable. The test simulates each node with a separate database, so it can see which node received a task.
func TestN3_Router(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it replaces namespace_node")
	t.Parallel()
	const unreachable = 3
	e, nodes := NewEnv(t, RealClock), map[uint16]*Env{1: NewEnv(t, RealClock), 2: NewEnv(t, RealClock)}
	client, router := e.Routed(t, pgqueue.RouterConfig{RefreshInterval: time.Millisecond, ConfigureNode: func(c *pgxpool.Config) {
		if node := nodes[c.ConnConfig.Port]; node != nil {
			c.ConnConfig = node.Pool.Config().ConnConfig
		} else {
			c.BeforeConnect = func(context.Context, *pgx.ConnConfig) error { return errors.New("unreachable") }
		}
	}})
	reaches := func(want *Env) {
		t.Helper()
		for deadline := time.Now().Add(WaitTimeout); ; {
			receipt, err := PlainJob.Enqueue(t.Context(), client, Job{N: 1})
			if err != nil || time.Now().After(deadline) {
				t.Fatalf("no task reached %s: %v", want.DB.Name, err)
			}
			if Value[bool](t, want.Pool, "select exists (select from pgqueue.task where id = $1::uuid)", receipt.TaskID.String()) {
				return
			}
		}
	}
	reaches(e)
	for _, port := range []uint16{1, 2, unreachable, 1} {
		Exec(t, e.Pool, fmt.Sprintf(`create or replace function pgqueue.namespace_node(namespace text default null) returns setof pgqueue.node_address
			language sql as $$ select 'node.invalid', %d $$`, port))
		if port == unreachable {
			reaches(e)
		} else {
			reaches(nodes[port])
		}
	}
	router.Close()
	reaches(e)
	if _, err := pgqueue.NewClient(t.Context(), nodes[1].Pool, pgqueue.Config{Router: router}); !errors.Is(err, pgqueue.ErrInvalidArgument) {
		t.Errorf("a router of another pool: %v", err)
	}
}
