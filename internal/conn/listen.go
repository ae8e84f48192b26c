package conn

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// listenCheckInterval is how often an idle listener checks that its connection still leads to a primary.
const listenCheckInterval = 10 * time.Second

// Subscription describes which notifications a worker wants to receive, and how to deliver them.
type Subscription struct {
	Channel  string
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
	sharedWorkerPools.Lock()
	shared := w.listeners[s.Direct]
	if shared == nil {
		shared = w.startListener(s.Log, direct)
		w.listeners[s.Direct] = shared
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
		delete(w.listeners, s.Direct)
	}
	sharedWorkerPools.Unlock()
	if last {
		shared.stop()
		shared.ended.Wait()
	}
}

// listener is one connection that receives notifications.
type listener struct {
	pools  *workerPools
	config *pgxpool.Config
	outage *Outage
	stop   context.CancelFunc
	ended  sync.WaitGroup

	checked  bool // checkDelivery has completed
	delivers bool // its test notification has arrived

	mu            sync.Mutex
	subscriptions []*Subscription
	interrupt     context.CancelFunc // called when the subscriptions change, to end the current wait for a notification
}

func (w *workerPools) startListener(log *slog.Logger, direct *pgx.ConnConfig) *listener {
	started := &listener{pools: w, config: w.application.Config(), interrupt: func() {}, outage: &Outage{
		Log: log, Lost: "notification connection unavailable, falling back to polling", Back: "notifications restored",
	}}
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

// run listens until ctx ends, and reconnects after errors. It gives up if the connection goes through a transaction pooler. Workers keep
// polling, so a missed notification delays a task by at most one poll interval.
func (l *listener) run(ctx context.Context) {
	listenerFailures := 0 // consecutive failures while the database was reachable
	for failures := 1; ctx.Err() == nil; failures++ {
		var connected time.Time
		err := l.pools.route.tracker.withConn(ctx, l.config, func(conn *pgx.Conn) error {
			connected = time.Now()
			if err := l.checkDelivery(ctx, conn); err != nil {
				return err
			}
			return l.receive(ctx, conn)
		})
		if ctx.Err() != nil || errors.Is(err, errSharedSession) {
			return
		}
		if !connected.IsZero() && time.Since(connected) > listenCheckInterval && !errors.Is(err, errReadOnly) {
			failures, listenerFailures = 1, 0
		}
		if listenerFailures++; !l.pools.reachable(ctx) {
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
	ctx, cancel := context.WithTimeout(ctx, listenCheckInterval)
	defer cancel()
	// run sends the command for the channel of s, unless an active subscription has that channel.
	run := func(command string, s *Subscription) (err error) {
		if !slices.ContainsFunc(*active, func(other *Subscription) bool { return other.Channel == s.Channel }) {
			_, err = conn.Exec(ctx, command+" "+pgx.Identifier{s.Channel}.Sanitize())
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
// change or listenCheckInterval passes first.
func (l *listener) next(ctx context.Context, conn *pgx.Conn, active *[]*Subscription) (n *pgconn.Notification, err error) {
	waiting, cancel := context.WithTimeout(ctx, listenCheckInterval)
	defer cancel()
	l.mu.Lock()
	l.interrupt = cancel
	wanted := slices.Clone(l.subscriptions)
	l.mu.Unlock()
	if !slices.Equal(*active, wanted) {
		if err := l.update(ctx, conn, active, wanted); err != nil {
			return nil, err
		}
	}
	n, err = conn.WaitForNotification(waiting)
	if err != nil && waiting.Err() != nil && ctx.Err() == nil && !conn.IsClosed() {
		checking, cancel := context.WithTimeout(ctx, listenCheckInterval)
		defer cancel()
		var writable bool
		if writable, err = l.pools.route.tracker.check(checking, conn.PgConn()); err == nil && !writable {
			err = errReadOnly
		}
	}
	return n, err
}
