// Package maintenance runs a [pgqueue.Maintainer] for one namespace, or one for each namespace of the database. In the second case, it
// starts and stops maintainers as namespaces appear and disappear.
package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/cmd/pgqueue/internal/health"
	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	// listInterval is how often the namespaces are listed, and thus how soon a new one gets its maintainer.
	listInterval = 5 * time.Second
	callTimeout  = 30 * time.Second
	// defaultNamespace is maintained even if it has no tasks, so that missing privileges are also detected in an empty database.
	defaultNamespace = "default"
)

// ErrListNamespaces wraps an error of listing the namespaces, which is the only call that needs grant_reader.
var ErrListNamespaces = errors.New("list the namespaces")

// Config configures a [Service].
type Config struct {
	Namespace string // the namespace to maintain, or "" for all namespaces
	NoPruning bool
	Logger    *slog.Logger
}

// Service runs a [pgqueue.Maintainer] for the configured namespace, or one for each namespace of the database.
type Service struct {
	pool   *pgxpool.Pool
	config Config
	jobs   sync.WaitGroup

	mu         sync.Mutex
	first      *pgqueue.Maintainer // maintains the configured namespace, or the default one
	others     map[string]*runningMaintainer
	listFailed bool
}

type runningMaintainer struct {
	*pgqueue.Maintainer

	ctx  context.Context // ends when the maintainer is stopped or cannot start
	stop context.CancelFunc
}

// New creates a service. Start it with Run.
func New(pool *pgxpool.Pool, config Config) *Service {
	return &Service{pool: pool, config: config, others: make(map[string]*runningMaintainer)}
}

// Run does maintenance until ctx ends. It returns an error only if it cannot start.
func (s *Service) Run(ctx context.Context) error {
	defer s.jobs.Wait()
	active, stop := context.WithCancel(ctx)
	defer stop()
	first, err := s.maintainer(active, cmp.Or(s.config.Namespace, defaultNamespace))
	if err == nil && s.config.Namespace == "" {
		if err = s.update(active); err == nil {
			s.jobs.Go(func() { s.watchNamespaces(active) })
		}
	}
	if ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	s.mu.Lock()
	s.first = first
	s.mu.Unlock()
	return first.Run(active)
}

func (s *Service) maintainer(ctx context.Context, namespace string) (*pgqueue.Maintainer, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	client, err := pgqueue.NewClient(ctx, s.pool, pgqueue.Config{Namespace: namespace, Logger: s.config.Logger})
	if err != nil {
		return nil, err
	}
	return pgqueue.NewMaintainer(client, pgqueue.MaintainerConfig{NoPruning: s.config.NoPruning}), nil
}

// watchNamespaces calls update every listInterval until ctx ends. Of consecutive failures, it logs only the first.
func (s *Service) watchNamespaces(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(listInterval):
		}
		err := s.update(ctx)
		s.mu.Lock()
		repeated := s.listFailed
		s.listFailed = err != nil
		s.mu.Unlock()
		if err != nil && !repeated && ctx.Err() == nil {
			s.config.Logger.Warn("cannot check for new namespaces, retrying", "error", err)
		}
	}
}

// update lists the namespaces and starts a maintainer for each that has none running, except the default namespace, which Run maintains. It
// also stops the maintainers of namespaces that are no longer listed.
func (s *Service) update(ctx context.Context) error {
	namespaces, err := s.list(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	for namespace, r := range s.others {
		if _, listed := slices.BinarySearch(namespaces, namespace); !listed {
			r.stop()
			delete(s.others, namespace)
		}
	}
	missing := slices.DeleteFunc(namespaces, func(namespace string) bool {
		r := s.others[namespace]
		return namespace == defaultNamespace || r != nil && r.ctx.Err() == nil
	})
	s.mu.Unlock()
	for _, namespace := range missing {
		if err := s.start(ctx, namespace); err != nil {
			return err
		}
	}
	return nil
}

// list returns the namespaces in sorted order.
func (s *Service) list(ctx context.Context) (namespaces []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	db, err := conn.Open(ctx, s.pool)
	if err != nil {
		return nil, err
	}
	err = db.Do(ctx, conn.Statement, func(db gen.DB) (err error) {
		namespaces, err = gen.ListNamespaces(ctx, db)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrListNamespaces, err)
	}
	slices.Sort(namespaces)
	return namespaces, nil
}

func (s *Service) start(ctx context.Context, namespace string) error {
	m, err := s.maintainer(ctx, namespace)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	s.jobs.Go(func() {
		defer stop()
		if err := m.Run(ctx); err != nil {
			s.config.Logger.Warn("cannot start maintenance, retrying", "namespace", namespace, "error", err)
		}
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.others[namespace] = &runningMaintainer{m, ctx, stop}
	return nil
}

// check returns the first reason why the service is unhealthy, or nil. The error's text is safe to show on a public health endpoint.
func (s *Service) check() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.first == nil {
		return errors.New("maintenance is not running")
	} else if err := s.first.Check(); err != nil {
		return err
	} else if s.listFailed {
		return errors.New("cannot check for new namespaces")
	}
	for _, namespace := range slices.Sorted(maps.Keys(s.others)) {
		if err := s.others[namespace].Check(); err != nil {
			return fmt.Errorf("namespace %s: %w", namespace, err)
		}
	}
	return nil
}

// HealthHandler serves the service's health.
func (s *Service) HealthHandler() http.Handler { return health.Handler(s.check, s.config.Logger) }
