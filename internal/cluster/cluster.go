// Package cluster starts temporary Citus clusters for tests and benchmarks.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/sql/devserver"
)

// BinEnv names the environment variable with the bin directory of a PostgreSQL installation that includes Citus.
const BinEnv = "PGQUEUE_TEST_CITUS_BIN"

// Available reports whether BinEnv is set.
func Available() bool { return os.Getenv(BinEnv) != "" }

// Programs returns the binaries that clusters run.
func Programs() devserver.Programs { return devserver.Programs{Dir: os.Getenv(BinEnv)} }

// Cluster is a Citus coordinator and its worker nodes, which listen on the loopback interface. Citus is set up only in each server's
// default database.
type Cluster struct {
	// Servers lists the coordinator first, then the worker nodes.
	Servers  []*devserver.Server
	settings map[string]string
}

// Start creates a cluster with the given number of worker nodes. Call Stop to remove it.
func Start(ctx context.Context, nodes int, settings map[string]string) (*Cluster, error) {
	c := &Cluster{settings: map[string]string{}}
	maps.Copy(c.settings, settings)
	maps.Copy(c.settings, map[string]string{
		"shared_preload_libraries": "citus", "max_prepared_transactions": "300", "jit": "off",
		"max_worker_processes":               "100", // Citus runs a background worker for each database
		"citus.recover_2pc_interval":         "5s",
		"citus.node_conninfo":                "sslmode=disable",
		"citus.enable_statistics_collection": "off",
	})
	err := c.add(ctx, "select citus_set_coordinator_host($1, $2)")
	for err == nil && len(c.Servers) <= nodes {
		err = c.AddNode(ctx)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start a Citus cluster from %s: %w", BinEnv, err), c.Stop(context.WithoutCancel(ctx)))
	}
	return c, nil
}

// URL returns the URL for connecting to the coordinator as a superuser.
func (c *Cluster) URL() string { return c.Servers[0].TCPURL }

// AddNode starts a worker node and registers it with the coordinator. Existing shards move to the node only in a rebalance.
func (c *Cluster) AddNode(ctx context.Context) error {
	return c.add(ctx, "select citus_add_node($1, $2)")
}

func (c *Cluster) add(ctx context.Context, register string) error {
	server, err := devserver.StartTemporary(ctx, devserver.Options{Programs: Programs(), TCP: true, Settings: c.settings})
	if err != nil {
		return err
	}
	c.Servers = append(c.Servers, server)
	address, err := pgx.ParseConfig(server.TCPURL)
	if err != nil {
		return err
	}
	if err := exec(ctx, server.TCPURL, "create extension citus"); err != nil {
		return err
	}
	return exec(ctx, c.URL(), register, address.Host, int(address.Port))
}

// Stop removes all servers.
func (c *Cluster) Stop(ctx context.Context) (err error) {
	for _, server := range c.Servers {
		err = errors.Join(err, server.Stop(ctx))
	}
	return err
}

func exec(ctx context.Context, url, statement string, args ...any) error {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	_, err = conn.Exec(ctx, statement, args...)
	return errors.Join(err, conn.Close(ctx))
}
