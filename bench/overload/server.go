package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/sql"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// server is a temporary PostgreSQL server on core 0. Its sessions end with it.
type server struct {
	*devserver.Server

	admin *pgx.Conn
	busy  []*pgx.Conn // opened beforehand, so that the queries start together
}

func startServer(ctx context.Context, o options) (*server, error) {
	if err := pinSelf(ctx, "0"); err != nil { // The server inherits this.
		return nil, err
	}
	s, err := devserver.StartTemporary(ctx, devserver.Options{TCP: true, Settings: map[string]string{
		"max_connections": strconv.Itoa(16*o.workers + o.queries + 10), "fsync": "off",
	}})
	return &server{Server: s}, err
}

// pinSelf restricts all threads of this process to a list of cores.
func pinSelf(ctx context.Context, cores string) error {
	output, err := exec.CommandContext(ctx, "taskset", "-acp", cores, strconv.Itoa(os.Getpid())).CombinedOutput()
	if err != nil {
		return fmt.Errorf("move to the cores %s: %w: %s", cores, err, output)
	}
	return nil
}

// prepare leaves the server's core, installs the schema and opens the sessions.
func (s *server) prepare(ctx context.Context, o options) (err error) {
	if err := pinSelf(ctx, fmt.Sprint("1-", runtime.NumCPU()-1)); err != nil {
		return err
	}
	if s.admin, err = pgx.Connect(ctx, s.URL); err != nil {
		return err
	}
	if err := sql.Migrate(ctx, s.admin); err != nil {
		return err
	}
	if _, err := s.admin.Exec(ctx, "select pgqueue.declare_scope('tenant:*', capacity => $1)", tenantCapacity); err != nil {
		return err
	}
	s.busy = make([]*pgx.Conn, o.queries)
	for i := range s.busy {
		if s.busy[i], err = pgx.Connect(ctx, s.URL); err != nil {
			return err
		}
	}
	return nil
}

// keepBusy starts queries that compute for the time d. Like an application's long queries, they hold a snapshot.
// A PL/pgSQL loop would not do: it takes a snapshot in each iteration, and on one core dozens of them keep ProcArrayLock
// held, so that the server commits nothing at all.
func (s *server) keepBusy(ctx context.Context, d time.Duration) (wait func() error) {
	end := time.Now().Add(d).Format(time.RFC3339Nano)
	var queries errgroup.Group
	for _, conn := range s.busy {
		queries.Go(func() error {
			_, err := conn.Exec(ctx, "select from (select generate_series(1, 1e18::bigint) offset 0) s where clock_timestamp() > '"+end+"' limit 1")
			return err
		})
	}
	return queries.Wait
}
