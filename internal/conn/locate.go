package conn

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
)

// lookupTimeout limits how long locator.lookUp may take to find and reach the Citus node that stores a namespace.
const lookupTimeout = 10 * time.Second

// location is a reachable Citus node.
type location struct {
	*workerPools

	address gen.NodeAddress
	server  Server
}

// locator tracks which Citus node stores one namespace. Database calls never wait for a lookup of that node, so they may go to a node that
// no longer stores the namespace. That is slower but still correct, because Citus forwards queries from any node to the right one.
type locator struct {
	router    *Router
	namespace string
	outage    *Outage

	at    atomic.Pointer[location]  // the namespace's node; nil if calls go to the coordinator
	due   atomic.Pointer[time.Time] // time of the next lookup; nil while one is running
	moved broadcast
}

// current returns the namespace's node, or nil for the coordinator, and starts a lookup if one is due. l may be nil.
func (l *locator) current() *location {
	if l == nil || l.router.alive.Err() != nil {
		return nil
	}
	if due := l.due.Load(); due != nil && time.Now().After(*due) && l.due.CompareAndSwap(due, nil) {
		if time.Since(*due) > l.router.refresh+lookupTimeout {
			// The last lookup is old, because no calls were made for a while. The node may have left the cluster since, so use the
			// coordinator until the new lookup finishes.
			l.set(nil)
		}
		l.router.background(func() { l.refresh(l.router.alive) })
	}
	return l.at.Load()
}

// refresh looks up the namespace's node and schedules the next lookup. A failed lookup is only logged, because calls still work, just more
// slowly.
func (l *locator) refresh(ctx context.Context) {
	start := time.Now()
	if err := l.lookUp(ctx); err == nil {
		l.outage.Succeed(start)
	} else if ctx.Err() == nil {
		l.outage.Fail(start, err)
	}
	l.due.Store(new(time.Now().Add(l.router.refresh)))
}

// lookUp finds the Citus node that stores the namespace, and saves it as the current location. It asks the coordinator, because a node that
// was removed from the cluster keeps outdated metadata. If the coordinator is down, the location stays unchanged.
func (l *locator) lookUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var addresses []gen.NodeAddress
	coordinator := l.router.coordinator
	err := coordinator.route.use(ctx, coordinator.pool, func(conn *pgxpool.Conn) (err error) {
		addresses, err = gen.NamespaceNode(ctx, conn, gen.NamespaceNodeParams{Namespace: &l.namespace})
		return err
	})
	if err != nil {
		return fmt.Errorf("ask the coordinator: %w", err)
	}
	var at *location
	if len(addresses) > 0 {
		at, err = l.reach(ctx, addresses[0])
	}
	l.set(at)
	return err
}

// reach returns the location of the node at address, or an error if that node is unreachable or a standby.
func (l *locator) reach(ctx context.Context, address gen.NodeAddress) (*location, error) {
	node, err := l.router.node(ctx, address)
	if err != nil {
		return nil, err
	}
	server, err := node.route.checkServer(ctx, node.pool)
	if err == nil && server.Standby {
		err = errReadOnly
	}
	if err != nil {
		return nil, fmt.Errorf("node %s:%d: %w", address.Host, address.Port, err)
	}
	return &location{workerPools: node, address: address, server: server}, nil
}

func (l *locator) set(at *location) {
	if old := l.at.Swap(at); (old == nil) != (at == nil) || old != nil && old.workerPools != at.workerPools {
		l.moved.send()
	}
}
