package conn

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
)

// link holds the connections that all workers of one pool share: pools for their own calls, and the listeners. Sharing keeps the number of
// sessions low when a process runs many workers.
type link struct {
	clients   *pgxpool.Pool // the application's pool
	pool      *pgxpool.Pool // the workers' own pool
	claims    *pgxpool.Pool // only for claims
	route     *route
	workers   int
	listeners map[*pgx.ConnConfig]*listener
}

var links = struct {
	sync.Mutex
	of map[*pgxpool.Pool]*link
}{of: make(map[*pgxpool.Pool]*link)}

// ownConnections is the size of the workers' pools, far more than they need at one time. A dead connection occupies its pool slot until it
// is closed, which can take 15 s, and no call may wait for that.
const ownConnections = 1000

// connect returns the link for an application's pool. Workers need their own connections because handlers may hold all of that pool's,
// and a heartbeat that waited for one would lose the lease.
func connect(ctx context.Context, clients *pgxpool.Pool) (*link, error) {
	links.Lock()
	defer links.Unlock()
	l := links.of[clients]
	if l == nil {
		var err error
		if l, err = newLink(ctx, clients, 1); err != nil {
			return nil, err
		}
		links.of[clients] = l
	}
	l.workers++
	return l, nil
}

// newLink keeps at least warm connections open for claims.
func newLink(ctx context.Context, clients *pgxpool.Pool, warm int32) (*link, error) {
	route := routeOf(clients)
	pool, err := route.newPool(ctx, ownConnections, 0)
	if err != nil {
		return nil, err
	}
	// A session's first claim compiles and plans for about 10 ms. In a shared pool, other calls would keep pushing claims onto new
	// sessions.
	claims, err := route.newPool(ctx, ownConnections, warm)
	if err != nil {
		pool.Close()
		return nil, err
	}
	return &link{clients: clients, route: route, pool: pool, claims: claims, listeners: make(map[*pgx.ConnConfig]*listener)}, nil
}

func (l *link) poolFor(p Purpose) *pgxpool.Pool {
	switch p {
	case Worker:
		return l.pool
	case Claim:
		return l.claims
	default:
		return l.clients
	}
}

// disconnect releases one worker's use of the link, and closes the connections after the last one.
func (l *link) disconnect() {
	links.Lock()
	l.workers--
	last := l.workers == 0
	if last {
		delete(links.of, l.clients)
	}
	links.Unlock()
	if last {
		l.close()
	}
}

// close does not wait long for dead connections, which take 15 s to close.
func (l *link) close() {
	closed := make(chan struct{})
	go func() {
		var closing sync.WaitGroup
		closing.Go(l.pool.Close)
		closing.Go(l.claims.Close)
		closing.Wait()
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(time.Second):
	}
}

func (l *link) reachable(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, listenCheck)
	defer cancel()
	_, err := gen.SchemaVersion(ctx, l.pool)
	return err == nil
}
