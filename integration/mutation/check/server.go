package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/testserver"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
	"github.com/pgqueue/pgqueue/sql"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// server is a PostgreSQL server that consecutive test runs reuse, because starting one takes longer than the tests of most mutations.
type server struct{ running *devserver.Server }

// template is a migrated database on a temporary server. Each run mutates a copy of it.
const template = "migrated"

// env returns the environment variables that select the server for the next run: none if the environment names a server already, or else
// those of a temporary one. It replaces the temporary server if the previous run left a database behind. Open transactions in that database
// could make the next run's tests fail, and the tests would then seem to have detected their mutation.
func (s *server) env(ctx context.Context) ([]string, error) {
	if os.Getenv(pgqueuetest.ServerEnv) != "" {
		return nil, nil
	}
	if s.running != nil {
		clean, err := isClean(ctx, s.running.URL)
		if err != nil {
			return nil, fmt.Errorf("inspect the server: %w", err)
		}
		if clean {
			return s.variables(), nil
		}
		if err := s.stop(ctx); err != nil {
			return nil, err
		}
	}
	var err error
	if s.running, err = devserver.StartTemporary(ctx, testserver.Options(pgqueuetest.Settings())); err != nil {
		return nil, err
	}
	return s.variables(), createTemplate(ctx, s.running.URL)
}

func (s *server) variables() []string {
	return []string{pgqueuetest.ServerEnv + "=" + s.running.URL, pgtest.TemplateEnv + "=" + template}
}

func createTemplate(ctx context.Context, url string) error {
	admin, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	_, err = admin.Exec(ctx, "create database "+template+" template template0 is_template true")
	if err := errors.Join(err, admin.Close(ctx)); err != nil {
		return err
	}
	config := admin.Config()
	config.Database = template
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	return errors.Join(sql.Migrate(ctx, conn), conn.Close(ctx))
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
