// Package topology_test adds, kills and rebalances the nodes of Citus clusters that it starts itself.
package topology_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/cluster"
	"github.com/pgqueue/pgqueue/sql"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func connect(t *testing.T, url, role string) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(url)
	must(t, err)
	config.ConnConfig.User = role
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	must(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func exec(t *testing.T, pool *pgxpool.Pool, statement string, args ...any) {
	t.Helper()
	if _, err := pool.Exec(t.Context(), statement, args...); err != nil {
		t.Fatalf("%s: %v", statement, err)
	}
}

func value[T any](t *testing.T, pool *pgxpool.Pool, query string, args ...any) (v T) {
	t.Helper()
	if err := pool.QueryRow(t.Context(), query, args...).Scan(&v); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return v
}

// install starts a Citus cluster with two worker nodes and installs pgqueue. It returns the cluster and a superuser pool. It also creates
// the role app, with producer and worker privileges.
func install(t *testing.T) (*cluster.Cluster, *pgxpool.Pool) {
	t.Helper()
	if !cluster.Available() {
		t.Skip("needs Citus: set " + cluster.BinEnv)
	}
	c, err := cluster.Start(t.Context(), 2, map[string]string{
		"synchronous_commit": "on", "wal_level": "logical", "max_connections": "300",
	})
	must(t, err)
	t.Cleanup(func() { must(t, c.Stop(context.WithoutCancel(t.Context()))) })
	admin := connect(t, c.URL(), "postgres")
	must(t, admin.AcquireFunc(t.Context(), func(conn *pgxpool.Conn) error { return sql.Migrate(t.Context(), conn.Conn()) }))
	exec(t, admin, "select pgqueue.distribute(6)")
	exec(t, admin, "create role app login")
	exec(t, admin, "select pgqueue.grant_producer('app'), pgqueue.grant_worker('app')")
	return c, admin
}

// N3: a new Citus node rejects calls from roles without a grant, although Citus gives PUBLIC the EXECUTE privilege there. diagnose warns
// about that privilege until pgqueue.distribute revokes it.
func TestN3_NewNode(t *testing.T) {
	c, admin := install(t)
	exec(t, admin, "create role tenant login; create role stranger login; grant usage on schema pgqueue to stranger")
	exec(t, admin, "select pgqueue.grant_producer('tenant', namespace => 'a')")
	exec(t, admin, "select pgqueue.grant_reader('app')")
	must(t, c.AddNode(t.Context()))
	tenant, stranger := connect(t, c.Servers[3].TCPURL, "tenant"), connect(t, c.Servers[3].TCPURL, "stranger")
	denied := func(pool *pgxpool.Pool, call string) {
		t.Helper()
		_, err := pool.Exec(t.Context(), "select pgqueue."+call)
		if e, ok := errors.AsType[*pgconn.PgError](err); !ok || e.Code != "42501" {
			t.Errorf("%s: got %v, want 42501", call, err)
		}
	}
	rows, err := admin.Query(t.Context(), `select format('%I(%s)', proname, array_to_string(array_fill('null'::text, array[pronargs]), ', '))
		from pg_proc where pronamespace = 'pgqueue'::regnamespace and prosecdef
			and proname not in ('cron_warning', 'fingerprint', 'next_tick', 'oldest_client_version', 'require_match', 'schema_version', 'set_audit_context') -- these read no user data
			and proname <> 'list_namespaces'`)
	must(t, err)
	calls, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil || len(calls) < 50 {
		t.Fatalf("%d functions: %v", len(calls), err)
	}
	for _, warnings := range []int{1, 0} {
		for _, call := range calls {
			denied(stranger, call)
		}
		exec(t, tenant, "select pgqueue.enqueue('t', namespace => 'a')")
		if warnings == 0 {
			denied(stranger, "list_namespaces()")
		} else if n := value[int](t, stranger, "select count(*) from pgqueue.list_namespaces()"); n != 0 {
			t.Errorf("a role without a grant sees %d namespaces", n)
		}
		for _, call := range []string{"enqueue('t', namespace => 'b')", "pause_queue('default', namespace => 'a')", "grant_admin('tenant')", "_key_states('b', '{}', '{}', now())"} {
			denied(tenant, call)
		}
		if got := value[int](t, admin, "select count(*) from pgqueue.diagnose() d where d::text like '%PUBLIC%Citus node%'"); got != warnings {
			t.Errorf("%d findings about open nodes, want %d", got, warnings)
		}
		exec(t, admin, "select pgqueue.distribute()")
	}
	if !value[bool](t, connect(t, c.Servers[3].TCPURL, "app"), "select has_table_privilege('pgqueue.task_view', 'select')") {
		t.Error("a reader has no privilege on the new node's views")
	}
	if message := value[string](t, admin, "select pgqueue.distribute(64)"); !strings.Contains(message, "shard_count") {
		t.Errorf("distribute does not say that it ignores shard_count: %s", message)
	}
	exec(t, admin, "select pgqueue.revoke_grants('tenant')")
	denied(tenant, "enqueue('t', namespace => 'a')")
}

// N3: a metrics exporter that has the privileges listed in docs/operate/citus.md can read the views on every node.
func TestN3_Views(t *testing.T) {
	c, admin := install(t)
	exec(t, admin, "select pgqueue.grant_reader('app'); grant pg_read_all_data to app")
	exec(t, admin, "select pgqueue.discard((pgqueue.enqueue('t')).task_id)")
	for _, server := range c.Servers {
		exporter := connect(t, server.TCPURL, "app")
		for _, view := range []string{"metrics", "counters", "task_view"} {
			if value[int](t, exporter, "select count(*) from pgqueue."+view) == 0 {
				t.Errorf("%s is empty on %s", view, server.TCPURL)
			}
		}
	}
}

// N4: rebalancing shards under load loses no task and never lets two tasks hold the same active key.
func TestN4_Rebalance(t *testing.T) {
	for _, mode := range []string{"block_writes", "auto"} {
		t.Run(mode, func(t *testing.T) {
			c, admin := install(t)
			load := startTraffic(t, c)
			load.progress(t, load.tenants)
			must(t, c.AddNode(t.Context()))
			exec(t, admin, "select pgqueue.distribute()")
			exec(t, admin, fmt.Sprintf("select rebalance_table_shards(shard_transfer_mode => '%s', rebalance_strategy => 'by_shard_count')", mode))
			if moved, _ := load.split(t, admin, c.Servers[3]); len(moved) == 0 {
				t.Fatal("no namespace moved")
			}
			load.progress(t, load.tenants)
			load.verify(t, admin)
		})
	}
}

// N4: while one node is down, the others keep working. The crash loses no task and never lets two tasks hold the same key.
func TestN4_NodeCrash(t *testing.T) {
	c, admin := install(t)
	load := startTraffic(t, c)
	for _, node := range c.Servers[1:] {
		load.progress(t, load.tenants)
		_, others := load.split(t, admin, node)
		must(t, node.Halt(t.Context(), devserver.Immediate))
		load.progress(t, others)
		for _, namespace := range []any{others[0].Namespace(), nil} {
			found := value[string](t, admin, "select string_agg(d::text, '') from pgqueue.diagnose(namespace => $1, check_database => true) d", namespace)
			if !strings.Contains(found, "does not answer") {
				t.Errorf("diagnose of namespace %v does not report the node: %s", namespace, found)
			}
		}
		must(t, node.Start(t.Context()))
	}
	load.progress(t, load.tenants)
	load.verify(t, admin)
}

// N4: clients and workers that use a pgqueue.Router connect directly to their namespace's node, so they keep working while the coordinator
// is down.
func TestN4_CoordinatorCrash(t *testing.T) {
	c, admin := install(t)
	load := startTraffic(t, c)
	load.progress(t, load.tenants)
	must(t, c.Servers[0].Halt(t.Context(), devserver.Immediate))
	load.progress(t, load.tenants[:routedTenants])
	must(t, c.Servers[0].Start(t.Context()))
	admin.Reset()
	load.progress(t, load.tenants)
	load.verify(t, admin)
}
