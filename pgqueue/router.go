package pgqueue

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/internal/lent"
)

// ConfigureFailover makes your own queries on a pool switch to a new primary quickly after a failover. A Client or Worker already does so
// for its own queries, without this call.
//
// The configured pool skips an unresponsive host after 3 s unless connect_timeout is set, tries the last working host first, and closes all
// its connections to the old primary once a new one is found. Call ConfigureFailover after setting the pool's hooks and before
// pgxpool.NewWithConfig.
func ConfigureFailover(config *pgxpool.Config) { conn.ConfigureFailover(config) }

// ReloadCredentials is a BeforeConnect hook for a pool whose credentials are rotated. pgx reads the password file, the service file and
// the root certificates only when it parses the URL. With this hook, every new connection reads them again, including those that workers
// open and that of [WorkerConfig.ListenConfig]. It replaces a user, password or root certificates that you have set in code, and keeps your
// other TLS settings. pgx itself reads the client's certificate again, always from the path that it had at first.
//
// ReloadCredentials returns an error for a security setting that pgx would ignore, such as PGSSLCRL.
func ReloadCredentials(ctx context.Context, config *pgx.ConnConfig) error {
	return conn.ReloadCredentials(ctx, config)
}

// txError converts the error of a call in the application's transaction to this package's error types. If the server was a standby or the
// call timed out, it also starts a check for a failover. An application that only calls pgqueue in its own transactions would otherwise
// never detect a failover.
func (c *Client) txError(ctx context.Context, err error) error {
	if err = wrap(err); errors.Is(err, ErrStandby) || errors.Is(err, context.DeadlineExceeded) {
		c.db.SuspectFailover(ctx)
	}
	return err
}

// trackTx registers the connection of a transaction that has called Guard, so that the connection is closed after a failover. The
// transaction must not continue on the old primary: Guard has locked the task only on that server, so the new primary could give the task
// to another worker.
func (c *Client) trackTx(ctx context.Context, db DB) error {
	if _, ok := db.(pgx.Tx); ok {
		if native := lent.Peek(db); native != nil {
			return c.db.Track(ctx, native)
		}
	}
	return nil
}

// RouterConfig configures a [Router]. The zero value suits a Citus cluster whose nodes are reachable at the addresses registered on the
// coordinator.
type RouterConfig struct {
	// ConfigureNode adjusts the pool of a node, for example to go through its pooler. It gets a copy of the coordinator
	// pool's configuration with the node's host and port.
	ConfigureNode func(*pgxpool.Config)
	// RefreshInterval is how often the router checks which node stores a namespace in use, so that it notices when Citus moves a shard.
	// Defaults to 5 seconds.
	RefreshInterval time.Duration
}

// Router connects clients and their workers directly to the Citus node that stores their namespace. Set it as
// [Config.Router] of any number of clients, which then share its connections. Calls use the coordinator while their node is
// unreachable, and if the tables are not distributed.
type Router struct {
	nodes *conn.Router
}

// NewRouter creates a router for a pool that connects to the coordinator. It opens connections on demand.
func NewRouter(pool *pgxpool.Pool, config RouterConfig) (*Router, error) {
	if err := checkPool("NewRouter", pool); err != nil {
		return nil, err
	}
	if config.RefreshInterval < 0 {
		return nil, invalidArgument("RefreshInterval is %s, it must not be negative", config.RefreshInterval)
	}
	if err := checkUnit("RefreshInterval", config.RefreshInterval); err != nil {
		return nil, err
	}
	nodes, err := conn.NewRouter(pool, cmp.Or(config.RefreshInterval, 5*time.Second), config.ConfigureNode)
	if err != nil {
		return nil, err
	}
	return &Router{nodes}, nil
}

// Close waits for running calls and closes the router's connections. It does not close the pool passed to [NewRouter], which later calls
// use instead.
func (r *Router) Close() { r.nodes.Close() }
