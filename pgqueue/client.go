package pgqueue

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
)

const serverState = "select pg_catalog.current_setting('default_transaction_isolation'), pg_catalog.pg_is_in_recovery(), current_user::text" //sql:connection

// schemaNeeded is the oldest schema version that has all functions which this package calls.
const schemaNeeded = 13

// Config configures a [Client]. The zero value suits most applications.
type Config struct {
	// Namespace is the namespace of the client's tasks. Defaults to "default".
	Namespace string
	// Middleware wraps the client's enqueues and its workers' handlers. The first is outermost.
	Middleware []Middleware
	// NoCoalescing sends each Enqueue separately. By default, concurrent calls are batched into one transaction for
	// higher throughput, and each still gets its own result. Set it if the pool configures connections from the
	// caller's context, for example with a role.
	NoCoalescing bool
	// Router sends the calls of the client and its workers to the Citus node that stores Namespace. It must have been
	// created for the same pool. Transactions that your code takes part in stay on that pool.
	Router *Router
	// Logger receives background events and errors. Defaults to slog.Default().
	Logger *slog.Logger
	// Hooks for tracing and metrics.
	//
	// Deprecated: Use Middleware.
	Hooks Hooks
}

// Client enqueues, inspects and manages tasks. It is safe for concurrent use. It opens its own connections only
// to find and reach a new primary, or through a [Router].
type Client struct {
	pool       *pgxpool.Pool
	route      *route
	namespace  string
	role       string // of the database, that the pool connects as
	log        *slog.Logger
	middleware []Middleware
	hooks      Hooks
	// plain tells that the sessions of the pool are READ COMMITTED by default, so that single statements need no transaction
	// around them to be that.
	plain bool
	// coalescer is nil where it is not wanted.
	coalescer *coalescer
	awaiter   *awaiter
	// contact is told of each call; nil for a client that is not a worker's own.
	contact *contact
	// locator is nil without a Router.
	locator *locator
	purpose purpose
}

// NewClient creates a client. The caller remains responsible for closing the pool. It returns ErrStandby for a
// standby server, and ErrSchema if the schema is missing or older than this package. Its errors include the fix.
func NewClient(ctx context.Context, pool *pgxpool.Pool, config Config) (*Client, error) {
	if pool == nil {
		return nil, errors.New("pgqueue: NewClient: the pool is nil; make one with pgxpool.New")
	}
	if config.Router != nil && config.Router.coordinator.clients != pool {
		return nil, invalidArgument("Config.Router was created for another pool")
	}
	c := &Client{pool: pool, route: routeOf(pool), namespace: config.Namespace, log: config.Logger, middleware: config.Hooks.appendTo(config.Middleware), hooks: config.Hooks}
	if c.namespace == "" {
		c.namespace = "default"
	}
	if !config.NoCoalescing {
		c.coalescer = &coalescer{client: c}
	}
	c.awaiter = &awaiter{client: c, waiting: make(map[TaskID][]chan awaited)}
	if c.log == nil {
		c.log = slog.Default()
	}
	var err error
	if c.plain, c.role, err = c.route.checkServer(ctx, pool); err != nil {
		return nil, err
	}
	version, err := call(ctx, c, func(db gen.DB) (int, error) { return gen.SchemaVersion(ctx, db) })
	if err != nil {
		return nil, advise(err, c.role, "grant_producer")
	}
	if version < schemaNeeded {
		return nil, fmt.Errorf("%w: the database has schema version %d, this package needs %d or newer: run pgqueue migrate", ErrSchema, version, schemaNeeded)
	}
	if config.Router != nil {
		c.locator = &locator{router: config.Router, namespace: c.namespace, contact: &contact{
			log: c.log.With("namespace", c.namespace), lost: "routing to the namespace's node failed", back: "routing restored",
		}}
		c.locator.refresh(ctx)
	}
	return c, nil
}

// checkServer returns whether the pool's sessions default to READ COMMITTED, and their role. It returns ErrStandby for a standby.
func (r *route) checkServer(ctx context.Context, pool *pgxpool.Pool) (plain bool, role string, err error) {
	var isolation string
	var standby bool
	err = r.use(ctx, pool, func(conn *pgxpool.Conn) error {
		return conn.QueryRow(ctx, serverState).Scan(&isolation, &standby, &role)
	})
	if err != nil {
		return false, "", fmt.Errorf("pgqueue: check the server: %w", err)
	}
	if standby {
		return false, "", ErrStandby
	}
	return isolation == "read committed" || isolation == "read uncommitted", role, nil
}

// Namespace returns the namespace of the client's tasks.
func (c *Client) Namespace() string { return c.namespace }

// ownNamespace returns the client's namespace for an options struct, and rejects options that name another one.
func (c *Client) ownNamespace(given *string) (*string, error) {
	if name := value(given); name != "" && name != c.namespace {
		return nil, invalidArgument("Namespace is %q, but the client's is %q: leave it nil, or use a client with that Config.Namespace", name, c.namespace)
	}
	return &c.namespace, nil
}

// call runs one statement at READ COMMITTED, whatever the session's default says.
func call[T any](ctx context.Context, c *Client, f func(db gen.DB) (T, error)) (result T, err error) {
	if c.contact != nil {
		begun := time.Now()
		defer func() {
			switch {
			case !unanswered(err):
				c.contact.succeed(begun)
			case !errors.Is(ctx.Err(), context.Canceled): // the worker does not end
				c.contact.fail(begun, err)
			}
		}()
	}
	err = c.routed(ctx, true, func(db gen.DB) (err error) {
		result, err = f(db)
		return err
	})
	return result, wrap(err)
}

// routed runs f atomically at READ COMMITTED, on the namespace's node if there is one. single says that f is one statement.
func (c *Client) routed(ctx context.Context, single bool, f func(gen.DB) error) error {
	if sent, err := c.onNode(ctx, single, f); sent {
		return err
	}
	return c.route.readCommitted(ctx, c.pool, single && c.plain, f)
}

// readCommitted runs f in a READ COMMITTED transaction, which is the session's implicit one if implicit is set.
func (r *route) readCommitted(ctx context.Context, pool *pgxpool.Pool, implicit bool, f func(gen.DB) error) error {
	return r.use(ctx, pool, func(conn *pgxpool.Conn) error {
		if implicit {
			return f(conn)
		}
		return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error { return f(tx) })
	})
}

// transact runs f in a transaction on the primary.
func (c *Client) transact(ctx context.Context, options pgx.TxOptions, f func(pgx.Tx) error) error {
	return c.route.use(ctx, c.pool, func(conn *pgxpool.Conn) error { return pgx.BeginTxFunc(ctx, conn, options, f) })
}
