package conn

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// hostTimeout is how long a host may take to accept a connection before the next one is tried. pgxpool's default is two minutes.
const hostTimeout = 3 * time.Second

// trackTimeout limits the query with which tracker.track identifies the server of a new connection. The pool sets no deadline for that
// query. The timeout is long because the query may have to wait for a free session at a pooler.
const trackTimeout = 30 * time.Second

// connectTimeout limits how long tracker.withConn may take to connect, in case a connection hook or DNS lookup hangs. If the sum of the
// hosts' own timeouts is longer, withConn uses that sum instead. It is also ParseURL's default for a single host.
const connectTimeout = 10 * time.Second

const stopDialingKey = "pgqueue.stopDialing"

type host struct {
	name string
	port uint16
}

// multiHost reports whether config names several hosts. Counting config.Fallbacks is not enough, because with sslmode=prefer that list also
// has an entry for the same host without TLS.
func multiHost(config *pgx.ConnConfig) bool {
	return slices.ContainsFunc(config.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.Host != config.Host || f.Port != config.Port })
}

// limitHosts sets the connect timeout to hostTimeout if config has several hosts and no connect_timeout.
func limitHosts(config *pgx.ConnConfig) {
	if multiHost(config) {
		config.ConnectTimeout = cmp.Or(config.ConnectTimeout, hostTimeout)
	}
}

// configure changes config so that its pool skips unresponsive hosts and registers every new connection with t. The hooks that config
// already has are still called.
func (t *tracker) configure(config *pgxpool.Config) {
	limitHosts(config.ConnConfig)
	override(config, t.preferLastHost, makeDialsAbortable)
	after := config.AfterConnect
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		if after != nil {
			if err := after(ctx, conn); err != nil {
				return err
			}
		}
		ctx, cancel := context.WithTimeout(ctx, trackTimeout)
		defer cancel()
		_, err := t.track(ctx, conn.PgConn())
		return err
	}
}

// preferLastHost reorders c's hosts so that the host with the most recent successful connection is tried first. It also adds hooks that
// record which host c connects to. So after one connection attempt has waited for an unresponsive host, later attempts start with the host
// that worked.
func (t *tracker) preferLastHost(c *pgx.ConnConfig) {
	if c.ValidateConnect == nil {
		// Keep the configured order. ValidateConnect is nil if target_session_attrs is not set, and pgx then accepts any server. The host
		// that worked last could be a standby, and trying it first would keep new connections away from the primary.
		return
	}
	hosts := append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
	t.mu.Lock()
	slices.SortStableFunc(hosts, func(a, b *pgconn.FallbackConfig) int {
		return t.reached[host{b.Host, b.Port}].Compare(t.reached[host{a.Host, a.Port}])
	})
	t.mu.Unlock()
	c.Host, c.Port, c.TLSConfig, c.Fallbacks = hosts[0].Host, hosts[0].Port, hosts[0].TLSConfig, hosts[1:]

	lookup, resolved := c.LookupFunc, map[string][]string{}
	c.LookupFunc = func(ctx context.Context, name string) ([]string, error) {
		ips, err := lookup(ctx, name)
		t.mu.Lock()
		defer t.mu.Unlock()
		resolved[name] = ips
		return ips, err
	}
	onConnect(c, func(conn *pgconn.PgConn) {
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, h := range hosts {
			for _, ip := range resolved[h.Host] {
				if _, address := pgconn.NetworkAddress(ip, h.Port); address == remoteAddress(conn) {
					t.reached[host{h.Host, h.Port}] = time.Now()
				}
			}
		}
	})
}

// makeDialsAbortable lets the tracker close all sockets that were dialed for a connection made with c. It stores a function for that
// purpose in the connection's CustomData. Closing only the connection's main socket is not enough: when a connection breaks, pgx dials a
// second socket to send a cancel request. If the host is unresponsive, that request would keep the connection's place in the pool occupied
// for 15 seconds.
func makeDialsAbortable(c *pgx.ConnConfig) {
	stop := trackSockets(c)
	onConnect(c, func(conn *pgconn.PgConn) { conn.CustomData()[stopDialingKey] = stop })
}

// trackSockets returns a function that closes every socket dialed through c and cancels the dials in progress.
func trackSockets(c *pgx.ConnConfig) context.CancelFunc {
	alive, stop := context.WithCancel(context.Background())
	dial := c.DialFunc
	c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(alive, cancel)()
		socket, err := dial(ctx, network, address)
		if err == nil {
			context.AfterFunc(alive, func() { _ = socket.Close() }) // the error is ignored because the socket may already be closed
		}
		return socket, err
	}
	return stop
}

func onConnect(c *pgx.ConnConfig, do func(*pgconn.PgConn)) {
	next := c.AfterConnect
	c.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		do(conn)
		if next == nil {
			return nil
		}
		return next(ctx, conn)
	}
}

// withConn opens a connection outside any pool, registers it with t and runs f on it. It calls the BeforeConnect, AfterConnect and
// BeforeClose hooks of config. The time limit for connecting, including the hooks, is connectTimeout or the sum of the hosts' timeouts,
// whichever is longer. withConn closes the connection's sockets before it returns, because pgx would keep them open for 15 seconds if the
// server does not respond.
func (t *tracker) withConn(ctx context.Context, config *pgxpool.Config, f func(*pgx.Conn) error) (err error) {
	config = config.Copy()
	t.configure(config)
	hosts := time.Duration(1 + len(config.ConnConfig.Fallbacks))
	connecting, cancel := context.WithTimeout(ctx, max(connectTimeout, hosts*config.ConnConfig.ConnectTimeout))
	defer cancel()
	if err := config.BeforeConnect(connecting, config.ConnConfig); err != nil {
		return err
	}
	closeSockets := trackSockets(config.ConnConfig)
	defer closeSockets()
	conn, err := pgx.ConnectConfig(connecting, config.ConnConfig)
	if err != nil {
		return err
	}
	defer func() {
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		err = errors.Join(err, conn.Close(closing))
		select {
		case <-conn.PgConn().CleanupDone(): // pgx's cleanup includes sending the cancel request for an interrupted query
		case <-closing.Done():
		}
	}()
	if err := config.AfterConnect(connecting, conn); err != nil {
		return err
	}
	if config.BeforeClose != nil {
		defer config.BeforeClose(conn)
	}
	return f(conn)
}
