package pgqueue

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// listenCheck is how often a silent listener asks the server whether the connection still leads to a primary.
const listenCheck = 10 * time.Second

// listener is one connection that wakes workers on notifications.
type listener struct {
	link          *link
	config        *pgxpool.Config
	notifications *contact
	stop          context.CancelFunc
	ended         sync.WaitGroup

	mu        sync.Mutex
	workers   []*Worker
	interrupt context.CancelFunc // ends a wait, because there are other workers now
}

// listen wakes the worker on notifications from a server until ctx ends. direct, if not nil, replaces its pool's connection settings.
func (w *Worker) listen(ctx context.Context, server *link, direct *pgx.ConnConfig) {
	l := w.joinListener(server, direct)
	<-ctx.Done()
	w.leaveListener(l)
}

func (w *Worker) joinListener(server *link, direct *pgx.ConnConfig) *listener {
	links.Lock()
	defer links.Unlock()
	l := server.listeners[w.config.ListenConfig]
	if l == nil {
		l = &listener{link: server, config: server.clients.Config(), interrupt: func() {}, notifications: &contact{
			log: w.log, lost: "notification connection unavailable, falling back to polling", back: "notifications restored",
		}}
		if direct != nil {
			l.config.ConnConfig = direct
		}
		server.listeners[w.config.ListenConfig] = l
		var ctx context.Context
		ctx, l.stop = context.WithCancel(context.Background())
		l.ended.Go(func() { l.run(ctx) })
	}
	l.change(func() { l.workers = append(l.workers, w) })
	return l
}

// leaveListener ends the listener with its last worker.
func (w *Worker) leaveListener(l *listener) {
	links.Lock()
	l.change(func() { l.workers = slices.DeleteFunc(l.workers, func(other *Worker) bool { return other == w }) })
	last := len(l.workers) == 0
	if last {
		delete(l.link.listeners, w.config.ListenConfig)
	}
	links.Unlock()
	if last {
		l.stop()
		l.ended.Wait()
	}
}

func (l *listener) change(do func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	do()
	l.interrupt()
}

// run listens until ctx ends. It reconnects after any error; polling goes on all the while, so what is missed costs at most one poll interval.
func (l *listener) run(ctx context.Context) {
	alone := 0 // failures in a row with the database within reach
	for failures := 1; ctx.Err() == nil; failures++ {
		var connected time.Time
		err := l.link.route.tracker.WithConn(ctx, l.config, listenCheck, func(conn *pgx.Conn) error {
			connected = time.Now()
			return l.receive(ctx, conn)
		})
		if ctx.Err() != nil {
			return
		}
		if !connected.IsZero() && time.Since(connected) > listenCheck && !errors.Is(err, errListenReadOnly) {
			failures, alone = 1, 0
		}
		if alone++; !l.link.reachable(ctx) {
			alone = 0
		}
		if alone > 1 {
			l.notifications.fail(time.Now(), err)
		}
		if !l.link.route.pause(ctx, jitter(backoff(failures))) {
			return
		}
	}
}

var errListenReadOnly = errors.New("the listener's server is read-only")

func (l *listener) receive(ctx context.Context, conn *pgx.Conn) error {
	heard := make(map[string]bool) // the channels
	for {
		workers, n, err := l.next(ctx, conn, heard)
		if err != nil {
			return err
		}
		for _, w := range workers {
			if n != nil && n.Channel == w.channel() && slices.Contains(w.config.Queues, n.Payload) {
				w.look.ring()
			}
		}
	}
}

// next waits for a notification, and returns none when there are other workers now, or after listenCheck.
func (l *listener) next(ctx context.Context, conn *pgx.Conn, heard map[string]bool) (workers []*Worker, n *pgconn.Notification, err error) {
	waiting, cancel := context.WithTimeout(ctx, listenCheck)
	defer cancel()
	l.mu.Lock()
	l.interrupt, workers = cancel, slices.Clone(l.workers)
	l.mu.Unlock()
	checking, cancelCheck := context.WithTimeout(ctx, listenCheck)
	defer cancelCheck()
	for _, w := range workers {
		if heard[w.channel()] {
			continue
		}
		if _, err := conn.Exec(checking, "listen "+pgx.Identifier{w.channel()}.Sanitize()); err != nil { //sql:connection
			return nil, nil, err
		}
		l.notifications.succeed(time.Now())
		heard[w.channel()] = true
		w.look.ring() // for what was enqueued while nobody listened
	}
	n, err = conn.WaitForNotification(waiting)
	if err != nil && waiting.Err() != nil && ctx.Err() == nil && !conn.IsClosed() {
		checking, cancel := context.WithTimeout(ctx, listenCheck)
		defer cancel()
		var writable bool
		if writable, err = l.link.route.tracker.Check(checking, conn.PgConn()); err == nil && !writable {
			err = errListenReadOnly
		}
	}
	return workers, n, err
}

// channel is where the enqueues of the worker's namespace notify.
func (w *Worker) channel() string { return "pgqueue:" + w.client.namespace }
