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

	checked bool // checkDelivery has completed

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
	channels := make(map[string]bool)
	for {
		subscriptions, n, err := l.next(ctx, conn, channels)
		if err != nil {
			return err
		}
		for _, s := range subscriptions {
			if n != nil && n.Channel == s.Channel && slices.Contains(s.Payloads, n.Payload) {
				s.Wake()
			}
		}
	}
}

// next waits for a notification on conn. The map channels holds the channels that conn already listens on. Before waiting, next runs LISTEN
// for each subscribed channel that is missing from the map, and adds it to the map. It returns the subscriptions that existed when it was
// called, and the notification. The notification is nil if the subscriptions change or listenCheckInterval passes first.
func (l *listener) next(ctx context.Context, conn *pgx.Conn, channels map[string]bool) (subscriptions []*Subscription, n *pgconn.Notification, err error) {
	waiting, cancel := context.WithTimeout(ctx, listenCheckInterval)
	defer cancel()
	l.mu.Lock()
	l.interrupt, subscriptions = cancel, slices.Clone(l.subscriptions)
	l.mu.Unlock()
	checking, cancelCheck := context.WithTimeout(ctx, listenCheckInterval)
	defer cancelCheck()
	for _, s := range subscriptions {
		if channels[s.Channel] {
			continue
		}
		if _, err := conn.Exec(checking, "listen "+pgx.Identifier{s.Channel}.Sanitize()); err != nil { //sql:connection
			return nil, nil, err
		}
		l.outage.Succeed(time.Now())
		channels[s.Channel] = true
		for _, other := range subscriptions {
			if other.Channel == s.Channel {
				other.Wake()
			}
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
	return subscriptions, n, err
}
