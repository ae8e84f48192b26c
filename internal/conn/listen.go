package conn

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// listenCheckInterval is how often an idle listener checks that its connection still leads to a primary.
const listenCheckInterval = 10 * time.Second

// Subscription describes which notifications a worker wants to receive, and how to deliver them.
type Subscription struct {
	Channel  string // empty only to keep the connection open for heartbeats
	Payloads []string
	// Wake is called for each notification on Channel whose payload is in Payloads, and whenever notifications may have been missed. It
	// must not block.
	Wake func()
	// Changed, if not nil, is called with 1 when a connection begins to deliver the notifications, and with -1 when it stops. It must not
	// block.
	Changed func(listeners int32)
	// Direct, if not nil, is used for the LISTEN connection instead of the pool's connection settings.
	Direct *pgx.ConnConfig
	Log    *slog.Logger
}

// Listen calls s.Wake for matching notifications until ctx ends. It listens on the pool's server and, with a Router, also on the
// namespace's Citus node. It needs a DB from ForWorker.
func (d *DB) Listen(ctx context.Context, s *Subscription) {
	var node sync.WaitGroup
	defer node.Wait()
	if d.locator != nil {
		node.Go(func() { d.locator.listen(ctx, s) })
	}
	d.pools.listen(ctx, s, s.Direct)
}

// listen delivers notifications from the namespace's Citus node to s, and switches to the new node whenever the namespace moves, until ctx
// ends or the router is closed.
func (l *locator) listen(ctx context.Context, s *Subscription) {
	ctx, stop := until(ctx, l.router.alive)
	defer stop()
	for ctx.Err() == nil {
		here, cancel := until(ctx, l.moved.next())
		if at := l.at.Load(); at != nil {
			direct := s.Direct
			if direct != nil {
				direct = redirect(direct, at.address)
			}
			at.listen(here, s, direct)
		}
		<-here.Done()
		cancel()
	}
}

// listen subscribes s to notifications until ctx ends. All subscriptions with the same s.Direct share one listener, which starts when the
// first is added and stops when the last is removed.
//
// The parameter "direct" holds the connection settings for a new listener. It is s.Direct or, if w connects to a Citus node, a copy of
// s.Direct with that node's address. If it is nil, the listener uses the pool's settings.
func (w *workerPools) listen(ctx context.Context, s *Subscription, direct *pgx.ConnConfig) {
	key := listenerKey{direct: s.Direct}
	if s.Channel == "" {
		key = w.heartbeatListener
	}
	sharedWorkerPools.Lock()
	shared := w.listeners[key]
	if shared == nil {
		shared = w.startListener(s.Log, direct)
		w.listeners[key] = shared
	}
	shared.change(func() { shared.subscriptions = append(shared.subscriptions, s) })
	sharedWorkerPools.Unlock()

	<-ctx.Done()

	sharedWorkerPools.Lock()
	shared.change(func() {
		shared.subscriptions = slices.DeleteFunc(shared.subscriptions, func(other *Subscription) bool { return other == s })
	})
	last := len(shared.subscriptions) == 0
	if last {
		delete(w.listeners, key)
	}
	sharedWorkerPools.Unlock()
	if last {
		shared.stop()
		shared.ended.Wait()
	}
}

// listenerKey identifies a listener.
type listenerKey struct {
	direct *pgx.ConnConfig
	// onlyHeartbeats is set if the pool has hooks that run around each use of a connection. Those could undo a LISTEN.
	onlyHeartbeats bool
}

// listener is one connection that receives notifications, and that heartbeats borrow (see heartbeat.go).
type listener struct {
	pools  *workerPools
	config *pgxpool.Config
	outage *Outage
	stop   context.CancelFunc
	ended  sync.WaitGroup

	checked  bool // checkDelivery has completed
	delivers bool // its test notification has arrived
	shared   bool // the connection goes through a transaction pooler or one that refuses LISTEN, so it must not LISTEN
	refusals int  // how many times in a row LISTEN has been refused

	connected atomic.Pointer[context.Context] // ends with the connection
	offered   chan *pgx.Conn
	returned  chan error
	lentAt    atomic.Pointer[time.Time]

	mu            sync.Mutex
	subscriptions []*Subscription
	borrowers     int
	interrupt     context.CancelFunc // called when those change, to end the current wait for a notification
}

func (w *workerPools) startListener(log *slog.Logger, direct *pgx.ConnConfig) *listener {
	started := &listener{pools: w, config: w.application.Config(), interrupt: func() {}, outage: &Outage{
		Log: log, Lost: "notification connection unavailable, falling back to polling", Back: "notifications restored",
	}}
	started.offered, started.returned = make(chan *pgx.Conn), make(chan error)
	if direct != nil {
		started.config.ConnConfig = direct
	}
	override(started.config, interruptAtOnce, bufferNotifications)
	var ctx context.Context
	ctx, started.stop = context.WithCancel(context.Background())
	started.ended.Go(func() { started.run(ctx) })
	return started
}

func (l *listener) change(do func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	do()
	l.interrupt()
}

// run listens until ctx ends, and reconnects after errors. Workers keep polling, so a missed notification delays a task by at most one
// poll interval.
func (l *listener) run(ctx context.Context) {
	listenerFailures := 0 // consecutive failures while the database was reachable
	for failures := 1; ctx.Err() == nil; failures++ {
		var connected time.Time
		err := l.pools.route.tracker.withConn(ctx, l.config, func(conn *pgx.Conn) error {
			connected = time.Now()
			open, closed := context.WithCancel(ctx)
			defer closed()
			l.connected.Store(&open)
			return l.receive(ctx, conn)
		})
		if ctx.Err() != nil {
			return
		}
		l.pools.route.meter().connectionFailed(err)
		l.outage.Log.Debug("the connection for notifications or heartbeats failed", "error", err)
		if !connected.IsZero() && time.Since(connected) > listenCheckInterval && !errors.Is(err, errReadOnly) {
			failures, listenerFailures = 1, 0
		}
		if listenerFailures++; len(l.wanted()) == 0 || !l.pools.reachable(ctx) {
			listenerFailures = 0
		}
		if listenerFailures > 1 {
			l.outage.Fail(time.Now(), err)
		}
		if !l.pools.route.backoff(ctx, failures) {
			return
		}
	}
}

// wanted returns the subscriptions that the connection should listen for.
func (l *listener) wanted() []*Subscription {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.subscriptions), func(s *Subscription) bool { return s.Channel == "" || l.shared })
}

// withTimeout limits the listener's own statements.
func (l *listener) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return withFlexibleTimeout(ctx, listenCheckInterval, func(waited time.Duration) bool {
		return waited < l.pools.route.meter().lag().Timeout(listenCheckInterval)
	})
}

func (l *listener) receive(ctx context.Context, conn *pgx.Conn) error {
	var active []*Subscription
	defer func() { l.announce(active, -1) }()
	for {
		n, err := l.next(ctx, conn, &active)
		if err != nil {
			return err
		}
		for _, s := range active {
			if n != nil && n.Channel == s.Channel && slices.Contains(s.Payloads, n.Payload) {
				s.Wake()
			}
		}
	}
}

func (l *listener) announce(subscriptions []*Subscription, change int32) {
	for _, s := range subscriptions {
		if s.Changed != nil && l.delivers {
			s.Changed(change)
		}
	}
}

// update runs LISTEN and UNLISTEN until active, the subscriptions that conn serves, are those that are wanted.
func (l *listener) update(ctx context.Context, conn *pgx.Conn, active *[]*Subscription, wanted []*Subscription) error {
	if err := l.checkDelivery(ctx, conn); errors.Is(err, errSharedSession) {
		l.shared = true
		return nil
	} else if err != nil {
		return err
	}
	ctx, cancel := l.withTimeout(ctx)
	defer cancel()
	// run sends the command for the channel of s, unless an active subscription has that channel.
	run := func(command string, s *Subscription) (err error) {
		if !slices.ContainsFunc(*active, func(other *Subscription) bool { return other.Channel == s.Channel }) {
			err = l.exec(ctx, conn, command, s.Channel)
		}
		return err
	}
	for _, s := range missingFrom(*active, wanted) {
		if err := run("listen", s); err != nil { //sql:connection
			return err
		}
		l.outage.Succeed(time.Now())
		*active = append(*active, s)
		l.announce([]*Subscription{s}, 1)
		s.Wake()
	}
	for _, s := range missingFrom(wanted, *active) {
		*active = slices.DeleteFunc(*active, func(other *Subscription) bool { return other == s })
		l.announce([]*Subscription{s}, -1)
		if err := run("unlisten", s); err != nil { //sql:connection
			return err
		}
	}
	return nil
}

// missingFrom returns the candidates that are not in list.
func missingFrom(list, candidates []*Subscription) []*Subscription {
	listed := make(map[*Subscription]bool, len(list))
	for _, s := range list {
		listed[s] = true
	}
	return slices.DeleteFunc(slices.Clone(candidates), func(s *Subscription) bool { return listed[s] })
}

// next brings active, the subscriptions that conn serves, up to date, and waits for a notification. The result is nil if the subscriptions
// change, a heartbeat borrows conn or listenCheckInterval passes first.
func (l *listener) next(ctx context.Context, conn *pgx.Conn, active *[]*Subscription) (n *pgconn.Notification, err error) {
	waiting, cancel := context.WithTimeout(ctx, listenCheckInterval)
	defer cancel()
	l.mu.Lock()
	l.interrupt = cancel
	borrowers := l.borrowers
	l.mu.Unlock()
	if wanted := l.wanted(); !slices.Equal(*active, wanted) {
		if err := l.update(ctx, conn, active, wanted); err != nil {
			return nil, err
		}
	}
	switch {
	case borrowers > 0:
		if n = bufferedNotification(ctx, conn); n != nil {
			return n, nil
		}
		return nil, l.lend(ctx, waiting, conn)
	case len(*active) == 0:
		<-waiting.Done()
	default:
		if n, err = conn.WaitForNotification(waiting); err == nil || waiting.Err() == nil || conn.IsClosed() {
			return n, err
		}
	}
	if !errors.Is(waiting.Err(), context.DeadlineExceeded) {
		return n, ctx.Err()
	}
	checking, cancel := l.withTimeout(ctx)
	defer cancel()
	writable, err := l.pools.route.tracker.check(checking, conn.PgConn())
	if err == nil && !writable {
		err = errReadOnly
	}
	return n, err
}

// bufferedNotification returns a notification that arrived during an earlier statement, or nil.
func bufferedNotification(ctx context.Context, conn *pgx.Conn) *pgconn.Notification {
	ended, cancel := context.WithCancel(ctx)
	cancel()
	n, _ := conn.WaitForNotification(ended) // without a notification, the error only says that the context has ended
	return n
}
