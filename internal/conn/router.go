package conn

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
)

// Router keeps pools for the nodes of a Citus cluster.
type Router struct {
	configure   func(*pgxpool.Config) // adjusts a node's pool; may be nil
	refresh     time.Duration         // interval between lookups of the node that stores a namespace, while the namespace is in use
	coordinator *workerPools
	alive       context.Context
	stop        context.CancelFunc
	lookups     sync.WaitGroup

	mu    sync.Mutex
	nodes map[gen.NodeAddress]*workerPools
}

var errRouterClosed = errors.New("pgqueue: the router is closed")

// NewRouter creates a router for a pool that connects to the coordinator. It opens connections on demand.
func NewRouter(pool *pgxpool.Pool, refresh time.Duration, configure func(*pgxpool.Config)) (*Router, error) {
	coordinator, err := newWorkerPools(context.Background(), pool, 0)
	if err != nil {
		return nil, err
	}
	r := &Router{configure: configure, refresh: refresh, coordinator: coordinator, nodes: map[gen.NodeAddress]*workerPools{}}
	r.alive, r.stop = context.WithCancel(context.Background())
	return r, nil
}

// Serves reports whether the router was created for pool.
func (r *Router) Serves(pool *pgxpool.Pool) bool { return r.coordinator.application == pool }

// Close waits for running calls and closes the router's connections. It does not close the pool that was passed to NewRouter, and later
// calls use that pool.
func (r *Router) Close() {
	r.mu.Lock()
	r.stop()
	r.mu.Unlock()
	r.lookups.Wait()
	r.coordinator.close()
	for _, node := range r.nodes {
		node.close()
		node.application.Close()
	}
}

// background runs f in a goroutine that Close waits for. It does nothing if the router is closed.
func (r *Router) background(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.alive.Err() == nil {
		r.lookups.Go(f)
	}
}

// node returns the pools for the Citus node at address, creating them on first use.
func (r *Router) node(ctx context.Context, address gen.NodeAddress) (*workerPools, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.alive.Err() != nil {
		return nil, errRouterClosed
	}
	if node := r.nodes[address]; node != nil {
		return node, nil
	}
	config := r.coordinator.application.Config()
	config.ConnConfig = redirect(config.ConnConfig, address)
	config.MinConns, config.MinIdleConns = 0, 0
	config.PingTimeout = cmp.Or(config.PingTimeout, hostTimeout)
	if r.configure != nil {
		r.configure(config)
	}
	pool, err := pgxpool.NewWithConfig(context.WithoutCancel(ctx), config)
	if err != nil {
		return nil, err
	}
	node, err := newWorkerPools(ctx, pool, 0)
	if err != nil {
		pool.Close()
		return nil, err
	}
	r.nodes[address] = node
	return node, nil
}

// redirect returns a copy of config that connects only to address, with the TLS settings of config's first host.
func redirect(config *pgx.ConnConfig, address gen.NodeAddress) *pgx.ConnConfig {
	c := config.Copy()
	var hosts []*pgconn.FallbackConfig // sslmode=prefer and sslmode=allow list a host twice: with and without TLS
	for _, h := range append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...) {
		if h.Host != config.Host || h.Port != config.Port {
			continue
		}
		if h.TLSConfig != nil && h.TLSConfig.ServerName == h.Host {
			h.TLSConfig.ServerName = address.Host
		}
		h.Host, h.Port = address.Host, uint16(address.Port)
		hosts = append(hosts, h)
	}
	c.Host, c.Port, c.Fallbacks = hosts[0].Host, hosts[0].Port, hosts[1:]
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, hostTimeout)
	return c
}
