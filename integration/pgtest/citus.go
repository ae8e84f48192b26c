package pgtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/sql"
)

// blockedOnNode is what Look asks where the rows are on other nodes. There a process is known by the number of its session on the coordinator: that of
// the node, followed by ten digits for the process id.
const blockedOnNode = `
	select true, coalesce(b.pids <> '{}', false), b.pids, coalesce(a.state, '')
	from pg_catalog.pg_stat_activity a
	cross join lateral (
		select coalesce(array_agg(w.blocking_gpid % 10000000000), '{}') || pg_catalog.pg_blocking_pids(a.pid)::bigint[]
		from pg_catalog.citus_lock_waits w
		where w.waiting_gpid % 10000000000 = a.pid
	) b (pids)
	where a.pid = $1`

// OnNode connects to a Citus node instead of the coordinator.
func OnNode(node gen.NodeAddress) ConnOption {
	return func(c *pgxpool.Config) {
		c.ConnConfig.Host, c.ConnConfig.Port, c.ConnConfig.TLSConfig, c.ConnConfig.Fallbacks = node.Host, uint16(node.Port), nil, nil
	}
}

// citusNodes are the URLs of the workers of the cluster that a database of its coordinator knows.
func citusNodes(ctx context.Context, coordinator string) ([]string, error) {
	address, err := url.Parse(coordinator)
	if err != nil {
		return nil, errors.New("it is no URL") // without its text, which may hold a password
	}
	conn, err := pgx.Connect(ctx, coordinator)
	if err != nil {
		return nil, err
	}
	rows, err := conn.Query(ctx, "select nodename, nodeport from pg_dist_node where groupid <> 0")
	if err != nil {
		return nil, errors.Join(err, conn.Close(ctx))
	}
	nodes, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (string, error) {
		var host string
		var port int
		err := row.Scan(&host, &port)
		at := *address
		at.Host = net.JoinHostPort(host, strconv.Itoa(port))
		return at.String(), err
	})
	return nodes, errors.Join(err, conn.Close(ctx))
}

// onCitus makes a cluster of the template databases on all nodes, and spreads over it what migrate makes.
func onCitus(nodes []string, migrate func(context.Context, *pgx.Conn) error) func(context.Context, *pgx.Conn) error {
	if migrate == nil {
		migrate = sql.Migrate
	}
	return func(ctx context.Context, conn *pgx.Conn) error {
		own := conn.Config()
		if _, err := conn.Exec(ctx, "create extension citus"); err != nil {
			return err
		}
		if _, err := conn.Exec(ctx, "select citus_set_coordinator_host($1, $2)", own.Host, int(own.Port)); err != nil {
			return err
		}
		for _, node := range nodes {
			if err := addNode(ctx, conn, node); err != nil {
				return fmt.Errorf("add a node: %w", err)
			}
		}
		if err := migrate(ctx, conn); err != nil {
			return err
		}
		_, err := conn.Exec(ctx, "select pgqueue.distribute(4)")
		return err
	}
}

func addNode(ctx context.Context, coordinator *pgx.Conn, node string) error {
	address, err := url.Parse(node)
	if err != nil {
		return err
	}
	address.Path = "/" + coordinator.Config().Database
	conn, err := pgx.Connect(ctx, address.String())
	if err != nil {
		return err
	}
	_, err = conn.Exec(ctx, "create extension citus")
	if err := errors.Join(err, conn.Close(ctx)); err != nil {
		return err
	}
	_, err = coordinator.Exec(ctx, "select citus_add_node($1, $2)", conn.Config().Host, int(conn.Config().Port))
	return err
}
