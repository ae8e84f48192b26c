package topology_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/cluster"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

const (
	allTenants    = 10
	routedTenants = 7 // tenants that use a pgqueue.Router; the others send their calls to the Citus coordinator
	waitTimeout   = 2 * time.Minute
)

var job = pgqueue.Define("job", pgqueue.TaskOptions[int]{UniqueWhileActive: strconv.Itoa})

// tenant is a namespace with a worker and two producers that compete for the same keys.
type tenant struct {
	*pgqueue.Client

	ran          atomic.Int64
	mu           sync.Mutex
	acknowledged map[pgqueue.TaskID]bool
}

type traffic struct {
	tenants       []*tenant
	stopProducers func()
}

func startTraffic(t *testing.T, c *cluster.Cluster) *traffic {
	t.Helper()
	pool := connect(t, c.URL(), "app")
	router, err := pgqueue.NewRouter(pool, pgqueue.RouterConfig{RefreshInterval: time.Second})
	must(t, err)
	t.Cleanup(router.Close)
	var producers, workers sync.WaitGroup
	producing, stop := context.WithCancel(t.Context())
	load := &traffic{stopProducers: func() {
		stop()
		producers.Wait()
	}}
	t.Cleanup(workers.Wait)
	t.Cleanup(load.stopProducers)
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	for i := range allTenants {
		config := pgqueue.Config{Namespace: fmt.Sprint("tenant", i), Logger: log}
		if i < routedTenants {
			config.Router = router
		}
		client, err := pgqueue.NewClient(t.Context(), pool, config)
		must(t, err)
		n := &tenant{Client: client, acknowledged: map[pgqueue.TaskID]bool{}}
		load.tenants = append(load.tenants, n)
		w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 10})
		pgqueue.Handle(w, job, func(context.Context, *pgqueue.Task[int]) error {
			n.ran.Add(1)
			return nil
		})
		workers.Go(func() {
			if err := w.Run(t.Context()); err != nil {
				t.Errorf("worker of %s: %v", n.Namespace(), err)
			}
		})
		producers.Go(func() { n.produce(producing, log, []int{1, 2, 3, 4, 5}) })
		producers.Go(func() { n.produce(producing, log, []int{3}) })
	}
	return load
}

func (n *tenant) produce(ctx context.Context, log *slog.Logger, keys []int) {
	for pace := time.Tick(300 * time.Millisecond); ctx.Err() == nil; <-pace {
		receipts, err := job.EnqueueMany(ctx, n.Client, keys)
		if err != nil {
			log.Warn("enqueue", "error", err)
			continue
		}
		n.mu.Lock()
		for _, receipt := range receipts {
			n.acknowledged[receipt.TaskID] = true
		}
		n.mu.Unlock()
	}
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(waitTimeout); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("timed out waiting for " + what)
		}
	}
}

// progress waits until each of the tenants has run 30 more tasks. A tenant has only 5 active keys, and so at most 5 pending tasks. Reaching
// 30 therefore shows that both its producers and its worker are working.
func (*traffic) progress(t *testing.T, tenants []*tenant) {
	t.Helper()
	for _, n := range tenants {
		n.ran.Store(0)
	}
	for _, n := range tenants {
		eventually(t, "tasks of "+n.Namespace(), func() bool { return n.ran.Load() >= 30 })
	}
}

// split returns the tenants whose namespaces are stored on the given Citus node, and the remaining tenants.
func (l *traffic) split(t *testing.T, admin *pgxpool.Pool, node *devserver.Server) (stored, others []*tenant) {
	t.Helper()
	for _, n := range l.tenants {
		if strings.Contains(node.TCPURL, value[string](t, admin, "select format(':%s/', port) from pgqueue.namespace_node($1)", n.Namespace())) {
			stored = append(stored, n)
		} else {
			others = append(others, n)
		}
	}
	return stored, others
}

// verify checks that every acknowledged task succeeds, and that no two tasks with one key were ever pending together.
func (l *traffic) verify(t *testing.T, admin *pgxpool.Pool) {
	t.Helper()
	l.stopProducers()
	total := 0
	for _, n := range l.tenants {
		ids := slices.Collect(maps.Keys(n.acknowledged))
		total += len(ids)
		eventually(t, n.Namespace()+" to drain", func() bool {
			return value[int](t, admin, "select count(*) from pgqueue.task where namespace = $1 and finished_at is null", n.Namespace()) == 0
		})
		if got := value[int](t, admin, "select count(*) from pgqueue.task where namespace = $1 and status = 'SUCCESSFUL' and id = any ($2::uuid[])", n.Namespace(), ids); got != len(ids) {
			t.Errorf("%s: %d of %d acknowledged tasks succeeded", n.Namespace(), got, len(ids))
		}
		if got := value[int](t, admin, `select count(*) from (
			select created_at < lag(finished_at) over (partition by payload order by created_at) as early from pgqueue.task where namespace = $1) t where early`, n.Namespace()); got != 0 {
			t.Errorf("%s: %d tasks were created while their key was held", n.Namespace(), got)
		}
	}
	if got := value[*string](t, admin, "select json_agg(v)::text from pgqueue.check_invariants() v"); got != nil {
		t.Error(*got)
	}
	t.Logf("%d acknowledged tasks", total)
}
