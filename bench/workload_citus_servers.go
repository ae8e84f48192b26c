package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/cluster"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// citusShards is the number of shards, and also of namespaces. Each namespace has its own shard, so the nodes are evenly loaded.
const citusShards = 4

type topology struct {
	name   string
	nodes  int // 0 for a server without Citus
	routed bool
}

// citusTarget is a namespace and the means to connect to it. If router is nil, all calls go through pool to the coordinator or the only
// server. Otherwise they go directly to the node that stores the namespace.
type citusTarget struct {
	namespace string
	pool      *pgxpool.Pool
	router    *pgqueue.Router
}

// servers returns the coordinator and then the worker nodes of a cluster with the given number of nodes, or one server without Citus if
// nodes is 0. On first use, it starts the servers and installs the schema.
func (e *env) servers(ctx context.Context, nodes int) ([]*devserver.Server, error) {
	if e.clusters[nodes] != nil {
		return e.clusters[nodes], nil
	}
	if nodes == 0 {
		s, err := devserver.StartTemporary(ctx, devserver.Options{Programs: cluster.Programs(), TCP: true, Settings: localSettings})
		if err != nil {
			return nil, err
		}
		e.clusters[nodes] = []*devserver.Server{s}
	} else {
		c, err := cluster.Start(ctx, nodes, localSettings)
		if err != nil {
			return nil, err
		}
		e.clusters[nodes] = c.Servers
	}
	first := &instance{url: e.clusters[nodes][0].TCPURL}
	return e.clusters[nodes], first.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		if err := sql.Migrate(ctx, conn); err != nil {
			return err
		}
		_, err := conn.Exec(ctx, fmt.Sprintf("select pgqueue.distribute(%d); create role app login; select pgqueue.grant_producer('app'), pgqueue.grant_worker('app')", citusShards))
		return err
	})
}

// resetTopology empties the tables, and returns citusShards namespaces. On Citus, each of them is in a different shard.
func resetTopology(ctx context.Context, t topology, url string) (namespaces []string, err error) {
	err = (&instance{url: url}).admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		if _, err := conn.Exec(ctx, "truncate pgqueue.task, pgqueue.unique_lock, pgqueue.lease, pgqueue.task_count, pgqueue.count_log"); err != nil {
			return err
		}
		shard := "i"
		if t.nodes > 0 {
			shard = "get_shard_id_for_distribution_column('pgqueue.task', 'tenant' || i)"
		}
		return conn.QueryRow(ctx, "select array(select distinct on ("+shard+") 'tenant' || i from generate_series(1, 100) i limit $1)", citusShards).Scan(&namespaces)
	})
	return namespaces, err
}

func (e *env) onTopology(ctx context.Context, t topology, work citusWork) (_ sample, err error) {
	servers, err := e.servers(ctx, t.nodes)
	if err != nil {
		return sample{}, err
	}
	namespaces, err := resetTopology(ctx, t, servers[0].TCPURL)
	if err != nil {
		return sample{}, err
	}
	var at citusTarget
	if at.pool, err = pgxpool.New(ctx, strings.Replace(servers[0].TCPURL, "postgres@", "app@", 1)); err != nil {
		return sample{}, err
	}
	defer at.pool.Close()
	if t.routed {
		if at.router, err = pgqueue.NewRouter(at.pool, pgqueue.RouterConfig{}); err != nil { //nolint:contextcheck // it does not connect
			return sample{}, err
		}
		defer at.router.Close()
	}
	ctx, stop := context.WithCancel(ctx)
	background, ctx := errgroup.WithContext(ctx)
	defer func() {
		stop()
		err = errors.Join(err, background.Wait())
	}()
	steps := make([]citusStep, len(namespaces))
	for i := range steps {
		at.namespace = namespaces[i]
		if steps[i], err = work(ctx, at, background); err != nil {
			return sample{}, err
		}
	}
	if _, err := repeatSteps(steps, e.warm); err != nil {
		return sample{}, err
	}
	return measureServers(ctx, servers, func() (int, error) { return repeatSteps(steps, e.cell) })
}

// measureServers runs work, which returns its number of tasks, and returns a sample with the CPU time and WAL of all servers added up. With
// several servers, the sample also has the coordinator's share of the CPU time.
func measureServers(ctx context.Context, servers []*devserver.Server, work func() (int, error)) (sum sample, err error) {
	meters, before := make([]env, len(servers)), make([]meter, len(servers))
	for i, s := range servers {
		if meters[i].cpu, err = cpuOf(s.PID()); err != nil {
			return sum, err
		}
		if !meters[i].cpu.known() {
			return sum, errors.New("server CPU time is available only on Linux")
		}
		if meters[i].admin, err = pgx.Connect(ctx, s.URL); err != nil {
			return sum, err
		}
		defer func() { err = errors.Join(err, meters[i].admin.Close(ctx)) }()
		if before[i], err = meters[i].read(ctx); err != nil {
			return sum, err
		}
	}
	start := time.Now()
	tasks, err := work()
	if err != nil {
		return sum, err
	}
	took := time.Since(start)
	if sum, err = meters[0].since(ctx, before[0], tasks, took); err != nil {
		return sum, err
	}
	coordinator := *sum.ServerMicros
	for i := 1; i < len(servers); i++ {
		node, err := meters[i].since(ctx, before[i], tasks, took)
		if err != nil {
			return sum, err
		}
		*sum.ServerMicros += *node.ServerMicros
		sum.WALBytes += node.WALBytes
		sum.Extra = map[string]float64{"coordinator_share": coordinator / *sum.ServerMicros}
	}
	return sum, nil
}
