package integration_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// nodesOf returns the Citus worker node that stores namespace ns, and one that does not.
func nodesOf(t *testing.T, e *Env, ns string) (owner, other gen.NodeAddress) {
	t.Helper()
	if err := e.Pool.QueryRow(t.Context(), `select o.host, o.port, n.nodename, n.nodeport from pgqueue.namespace_node($1) o
		join pg_dist_node n on n.groupid <> 0 and (n.nodename, n.nodeport) <> (o.host, o.port)`, ns).Scan(&owner.Host, &owner.Port, &other.Host, &other.Port); err != nil {
		t.Fatal(err)
	}
	return owner, other
}

// moveStatement returns a SQL statement that moves the shards of namespace ns to another node.
func moveStatement(t *testing.T, e *Env, ns string) string {
	t.Helper()
	from, to := nodesOf(t, e, ns)
	return fmt.Sprintf("select citus_move_shard_placement(get_shard_id_for_distribution_column('pgqueue.task', '%s'), '%s', %d, '%s', %d, 'block_writes')",
		ns, from.Host, from.Port, to.Host, to.Port)
}

// N3: the SQL functions work both on the node that stores the namespace and on another node, and a producer role has the same privileges on
// both.
func TestN3_EveryNode(t *testing.T) {
	onlyOnCitus(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	producer := e.Role(t, "producer")
	e.Grant(t, gen.RoleKindProducer, producer)
	p := e.NewBystander(t, "a", "first", producer)
	owner, other := nodesOf(t, e, p.NS)
	for _, node := range []gen.NodeAddress{owner, other} {
		conn, limited := e.Session(t, ReadCommitted, pgtest.OnNode(node)), e.Session(t, ReadCommitted, pgtest.OnNode(node))
		Exec(t, limited, "set role "+Quoted(producer))
		for _, f := range callables(t, e.Pool) {
			if got, want := mayCall(t, limited, f, nil), strings.Contains(rolesMatrix[f.Name], "P"); got != want {
				t.Errorf("on %v a producer may call %s: %t, want %t", node, f.Name, got, want)
			}
			if !changesPrivileges(f.Name) {
				callAndRollBack(t, conn, f, calls(p, f))
			}
		}
	}
}

// N4: a shard move waits for an open transaction even if that transaction has only locked rows and written none. Otherwise the move would
// drop its row locks.
func TestN4_MoveWaitsForRowLocks(t *testing.T) {
	onlyOnCitus(t)
	e := NewEnv(t, RealClock)
	p := e.NewBystander(t, "a", "first", "")
	holder, mover := e.Session(t, ReadCommitted), e.Session(t, ReadCommitted)
	Exec(t, holder, "begin")
	Exec(t, holder, p.Fill("select pgqueue.guard('{run 1}', 1, namespace => '{ns}')"))
	Exec(t, mover, "set lock_timeout = '200ms'")
	if _, err := mover.Exec(t.Context(), moveStatement(t, e, p.NS)); err == nil || !strings.Contains(err.Error(), "55P03") {
		t.Errorf("the move ended with %v, want a lock timeout", err)
	}
}

// N2: the number of commands that the coordinator sends does not depend on the number of tasks.
func TestN2_RoundTrips(t *testing.T) {
	onlyOnCitus(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	commands := 0
	conn := e.Session(t, ReadCommitted, pgtest.Configure(func(c *pgxpool.Config) {
		c.ConnConfig.OnNotice = func(*pgconn.PgConn, *pgconn.Notice) { commands++ }
	}))
	Exec(t, conn, "select pgqueue.declare_task('typed', active_key_selector => '$.id', queue => 'typed')")
	Exec(t, conn, "set citus.log_remote_commands = on; set client_min_messages = notice")
	const keys = "select pgqueue.enqueue_arrays(array_agg('t'::text), queues => array_agg('keys'::text), active_keys => array_agg(i::text)) from generate_series(1, 100) i"
	const typed = "select pgqueue.enqueue_many(jsonb_agg(jsonb_build_object('task_name', 'typed', 'payload', jsonb_build_object('id', i)))) from generate_series(1, 100) i"
	batch := func(fields string) string {
		return "select pgqueue.enqueue_many(jsonb_agg(jsonb_build_object('task_name', 't', " + fields + "))) from generate_series(1, 300) i"
	}
	const claim = " from pgqueue.claim(pgqueue.open_lease('w'), max_tasks => 300)"
	const complete = "select pgqueue.complete_many(array_agg(id), array_agg(lease_number))" + claim
	const found = " from pgqueue.find_tasks(max_tasks => 2000, time_limit => '1 minute')"
	windows := batch("'window_key', (i % 200)::text, 'window_length', '1 hour', 'active_key', 'w' || i % 200")
	expiring := batch("'window_key', 'e' || i, 'window_length', '1 millisecond', 'queue', 'other'")
	for _, call := range []string{
		keys, keys, typed, typed, windows, windows, complete, windows, expiring, expiring,
		batch("'active_key', 'l' || i, 'on_duplicate', 'LATEST'"), complete,
		batch("'fairness_key', i::text"), complete,
		"select pgqueue.enqueue_arrays(array_fill('t'::text, '{300}'), group_id => g.task_id) from pgqueue.open_group(jsonb_build_object('task_name', 'last')) g", complete,
		batch("'resource_keys', array[(i % 100)::text]"), complete,
		"select pgqueue.fail_many(array_agg(id), array_agg(lease_number), array_agg('boom'::text))" + claim,
		"select pgqueue.explain_copies(task_ids, resolve => true, options => jsonb_build_object('delay', '1 hour'))" + found,
		"select pgqueue.explain_edits(task_ids, '1')" + found,
		batch("'queue', 'repair'"),
		`select pgqueue.replace_originals(jsonb_agg(e.request))
		from pgqueue.find_tasks(queue => 'repair', max_tasks => 2000, time_limit => '1 minute') f, pgqueue.export_tasks(f.task_ids, origins => 'all') e`,
		"select pgqueue.archive_step()", "select pgqueue.wake_step()",
	} {
		commands = 0
		if Exec(t, conn, call); commands == 0 || commands > 60 {
			t.Errorf("%d commands for %s", commands, call)
		}
	}
}

// N3: a client created by a Router, and a worker that uses it, connect to the node that stores their namespace. When the namespace moves,
// they switch to the new node.
func TestN3_RouterFollowsMove(t *testing.T) {
	onlyOnCitus(t)
	e := NewEnv(t, RealClock)
	var used atomic.Pointer[gen.NodeAddress]
	client, _ := e.Routed(t, pgqueue.RouterConfig{RefreshInterval: 50 * time.Millisecond, ConfigureNode: func(c *pgxpool.Config) {
		c.PrepareConn = func(context.Context, *pgx.Conn) (bool, error) {
			used.Store(&gen.NodeAddress{Host: c.ConnConfig.Host, Port: int(c.ConnConfig.Port)})
			return true, nil
		}
	}})
	ran := make(chan int, 1)
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(w, PlainJob, func(context.Context, *pgqueue.Task[Job]) error {
		ran <- 1
		return nil
	})
	StartWorker(t, w)
	runOn := func(node gen.NodeAddress) {
		t.Helper()
		used.Store(&gen.NodeAddress{})
		for deadline := time.Now().Add(WaitTimeout); *used.Load() != node; Wait(t, ran) {
			if _, err := PlainJob.Enqueue(t.Context(), client, Job{N: 1}); err != nil || time.Now().After(deadline) {
				t.Fatalf("calls go to %v, want %v: %v", used.Load(), node, err)
			}
		}
	}
	before, after := nodesOf(t, e, "default")
	runOn(before)
	Exec(t, e.Pool, moveStatement(t, e, "default"))
	runOn(after)
	CheckInvariants(t, e.Pool)
}
