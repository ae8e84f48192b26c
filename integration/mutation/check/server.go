package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/memdir"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// server is a PostgreSQL server that consecutive test runs reuse, because starting one takes longer than the tests of most mutations.
type server struct{ running *devserver.Server }

// url returns the URL of the server for the next run: the server that the environment names, or else a temporary one. It replaces the
// temporary server if the previous run left a database behind. Open transactions in that database could make the next run's tests fail, and
// the tests would then seem to have detected their mutation.
func (s *server) url(ctx context.Context) (string, error) {
	if given := os.Getenv(pgqueuetest.ServerEnv); given != "" {
		return given, nil
	}
	if s.running != nil {
		clean, err := isClean(ctx, s.running.URL)
		if err != nil {
			return "", fmt.Errorf("inspect the server: %w", err)
		}
		if clean {
			return s.running.URL, nil
		}
		if err := s.stop(ctx); err != nil {
			return "", err
		}
	}
	var err error
	if s.running, err = devserver.StartTemporary(ctx, devserver.Options{Dir: memdir.Path(), Settings: pgqueuetest.Settings()}); err != nil {
		return "", err
	}
	return s.running.URL, nil
}

func isClean(ctx context.Context, url string) (clean bool, err error) {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return false, err
	}
	err = conn.QueryRow(ctx, "select not exists (select from pg_database where not datistemplate and datname <> current_database())").Scan(&clean)
	return clean, errors.Join(err, conn.Close(ctx))
}

func (s *server) stop(ctx context.Context) error {
	if s.running == nil {
		return nil
	}
	return s.running.Stop(context.WithoutCancel(ctx))
}
