package pgqueue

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
	"github.com/pgqueue/pgqueue/internal/failover"
)

// RouterConfig configures a [Router]. The zero value suits a cluster whose nodes are reachable at their registered addresses.
type RouterConfig struct {
	// ConfigureNode adjusts the pool of a node, for example to go through its pooler. It gets a copy of the coordinator
	// pool's configuration with the node's host and port.
	ConfigureNode func(*pgxpool.Config)
	// RefreshInterval is how often a namespace in use is looked up again, to follow shard moves. Defaults to 5 seconds.
	RefreshInterval time.Duration
}

// Router connects clients and their workers directly to the Citus node that stores their namespace. Set it as
// [Config.Router] of any number of clients, which then share its connections. Calls use the coordinator while their node is
// unreachable, and if the tables are not distributed.
type Router struct {
	config      RouterConfig
	coordinator *link
	alive       context.Context
	stop        context.CancelFunc
	lookups     sync.WaitGroup

	mu    sync.Mutex
	nodes map[gen.NodeAddress]*link
}

var errRouterClosed = errors.New("pgqueue: the router is closed")

// NewRouter creates a router for a pool that connects to the coordinator. It opens connections on demand.
func NewRouter(pool *pgxpool.Pool, config RouterConfig) (*Router, error) {
	if pool == nil {
		return nil, invalidArgument("NewRouter: the pool is nil")
	}
	if config.RefreshInterval < 0 {
		return nil, invalidArgument("RefreshInterval is %s, it must not be negative", config.RefreshInterval)
	}
	config.RefreshInterval = cmp.Or(config.RefreshInterval, 5*time.Second)
	coordinator, err := newLink(context.Background(), pool, 0)
	if err != nil {
		return nil, err
	}
	r := &Router{config: config, coordinator: coordinator, nodes: map[gen.NodeAddress]*link{}}
	r.alive, r.stop = context.WithCancel(context.Background())
	return r, nil
}

// Close waits for running calls and closes the router's connections, but not the pool that it was given. Later calls use that pool.
func (r *Router) Close() {
	r.mu.Lock()
	r.stop()
	r.mu.Unlock()
	r.lookups.Wait()
	r.coordinator.close()
	for _, node := range r.nodes {
		node.close()
		node.clients.Close()
	}
}

// background runs f concurrently, unless the router is closed.
func (r *Router) background(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.alive.Err() == nil {
		r.lookups.Go(f)
	}
}

// node returns the pools of a node, which it creates on first use.
func (r *Router) node(ctx context.Context, address gen.NodeAddress) (*link, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.alive.Err() != nil {
		return nil, errRouterClosed
	}
	if node := r.nodes[address]; node != nil {
		return node, nil
	}
	config := r.coordinator.clients.Config()
	config.ConnConfig = redirect(config.ConnConfig, address)
	config.MinConns, config.MinIdleConns = 0, 0
	config.PingTimeout = cmp.Or(config.PingTimeout, failover.HostTimeout)
	if r.config.ConfigureNode != nil {
		r.config.ConfigureNode(config)
	}
	pool, err := pgxpool.NewWithConfig(context.WithoutCancel(ctx), config)
	if err != nil {
		return nil, err
	}
	node, err := newLink(ctx, pool, 0)
	if err != nil {
		pool.Close()
		return nil, err
	}
	r.nodes[address] = node
	return node, nil
}

// redirect returns a copy of config that connects only to address, with the TLS settings of its first host.
func redirect(config *pgx.ConnConfig, address gen.NodeAddress) *pgx.ConnConfig {
	c := config.Copy()
	var hosts []*pgconn.FallbackConfig // sslmode=prefer and allow list a host twice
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
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, failover.HostTimeout)
	return c
}
