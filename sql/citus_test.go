package sql

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/cluster"
)

// Upgrading a Citus database that an older release created must preserve its rows and grants. Afterward the queue must work on every node,
// and the previous release's CLI must still work.
func TestCitusUpgrade(t *testing.T) {
	if !cluster.Available() {
		t.Skip("needs Citus: set " + cluster.BinEnv)
	}
	versions := olderReleases(t)
	current := build(t, "..", "./cmd/pgqueue")
	data, err := os.ReadFile("testdata/released_data.sql")
	if err != nil {
		t.Fatal(err)
	}
	for _, version := range versions {
		t.Run(fmt.Sprint(version), func(t *testing.T) {
			old := build(t, checkout(t, version), "./cmd/pgqueue")
			c, conns := startCluster(t)
			conn := conns[0]
			command(t, ".", old, "migrate", "--database-url", c.URL())
			execute(t, conn, string(data))
			if version >= firstWithSettings { // migration 047 converts this declaration
				execute(t, conn, "select pgqueue.declare_task('report', keep_limits => true, release => 1)")
			}
			execute(t, conn, "select pgqueue.distribute(4)")
			execute(t, conn, "create role tenant; select pgqueue.grant_producer('tenant', namespace => 'b')")
			before := value[string](t, conn, storedRows)

			command(t, ".", current, "migrate", "--database-url", c.URL())
			// Run the command that docs/upgrade/26.md tells operators to run after an upgrade.
			wantResult(t, conn, strings.TrimSuffix(`select bool_and(r.success)::text
				from unnest('{pgqueue.rotation,pgqueue.queue,pgqueue.chore,pgqueue.unique_lock}'::regclass[]) t,
					run_command_on_placements(t, 'alter table %s alter column namespace set statistics 0') r;`, ";"), "true")
			wantResult(t, conn, "select count(*) from pgqueue.declaration where history::text like '%keep_limits%'", "0")
			for _, node := range conns {
				wantSameDump(t, "rows", value[string](t, node, storedRows), before)
				wantResult(t, node, "select count(*) from pg_proc where pronamespace = 'pgqueue'::regnamespace and has_function_privilege('public', oid, 'execute')", "0")
				execute(t, node, "begin")
				wantDataWorks(t, node)
				execute(t, node, "rollback; begin; set local role tenant")
				wantResult(t, node, "select disposition from pgqueue.enqueue('t', namespace => 'b')", "CREATED")
				if _, err := node.Exec(t.Context(), "select pgqueue.enqueue('t')"); err == nil || !strings.Contains(err.Error(), "42501") {
					t.Errorf("enqueue in another namespace: got %v, want 42501", err)
				}
				execute(t, node, "rollback")
			}
			execute(t, conn, "select citus_drain_node(host, port) from pgqueue.namespace_node()")
			wantSameDump(t, "rows after a move", value[string](t, conn, storedRows), before)
			if version != previousRelease(t) {
				old = current
			}
			for _, server := range c.Servers {
				for _, line := range []string{"enqueue old", "work --exec true --drain", "stats", "tasks", "reap", "prune"} {
					command(t, ".", old, append(strings.Fields(line), "--database-url", server.TCPURL)...)
				}
			}
			wantResult(t, conn, "select count(*) from pgqueue.task where name = 'old' and status = 'SUCCESSFUL'", "3")
			wantResult(t, conn, "select json_agg(v) from pgqueue.check_invariants() v", "null")
		})
	}
}

// startCluster returns a cluster and a connection to each server, starting with the coordinator.
func startCluster(t *testing.T) (*cluster.Cluster, []*pgx.Conn) {
	t.Helper()
	c, err := cluster.Start(t.Context(), 2, map[string]string{"wal_level": "logical"})
	if err != nil {
		t.Fatal(err)
	}
	cleanUp := func(f func(context.Context) error) {
		t.Cleanup(func() {
			if err := f(context.WithoutCancel(t.Context())); err != nil {
				t.Error(err)
			}
		})
	}
	cleanUp(c.Stop)
	conns := make([]*pgx.Conn, len(c.Servers))
	for i, server := range c.Servers {
		if conns[i], err = pgx.Connect(t.Context(), server.TCPURL); err != nil {
			t.Fatal(err)
		}
		cleanUp(conns[i].Close)
	}
	return c, conns
}
