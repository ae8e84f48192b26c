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

// blockedOnNode is the query that the function Look runs on Citus, where a session's lock waits can happen on other nodes. citus_lock_waits
// identifies the waiting and the blocking session by global PID, whose last ten digits are the session's process ID on the coordinator.
const blockedOnNode = `
	select true, coalesce(b.pids <> '{}', false), b.pids, coalesce(a.state, '')
	from pg_catalog.pg_stat_activity a
	cross join lateral (
		select coalesce(array_agg(w.blocking_gpid % 10000000000), '{}') || pg_catalog.pg_blocking_pids(a.pid)::bigint[]
		from pg_catalog.citus_lock_waits w
		where w.waiting_gpid % 10000000000 = a.pid
	) b (pids)
	where a.pid = $1`

// OnNode returns an option that connects to the given Citus node instead of the coordinator.
func OnNode(node gen.NodeAddress) ConnOption {
	return func(c *pgxpool.Config) {
		c.ConnConfig.Host, c.ConnConfig.Port, c.ConnConfig.TLSConfig, c.ConnConfig.Fallbacks = node.Host, uint16(node.Port), nil, nil
	}
}

// citusNodes returns the URLs of the worker nodes that are registered in a coordinator's database.
func citusNodes(ctx context.Context, coordinator string) ([]string, error) {
	address, err := url.Parse(coordinator)
	if err != nil {
		return nil, errors.New("it is no URL") // omits the URL, which may contain a password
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

// onCitus wraps migrate so that it first joins the template databases of all nodes into a cluster, and afterwards distributes the tables.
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
