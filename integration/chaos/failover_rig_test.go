package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/integration/internal/relay"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// pair is a primary behind a relay, and its asynchronous standby.
type pair struct {
	*cluster

	t           *testing.T
	relay       *relay.Relay
	old, future *pgxpool.Pool // superuser pools for the primary (old) and the standby (future), which bypass the relay
}

func startPair(t *testing.T) *pair {
	t.Helper()
	c, err := startCluster(t.Context(), map[string]string{"fsync": "off", "shared_buffers": "16MB"},
		`create role app login; alter role app set log_statement = 'all'; select pgqueue.grant_producer('app'), pgqueue.grant_worker('app')`)
	if c != nil {
		t.Cleanup(func() { noError(t, c.close(context.WithoutCancel(t.Context()))) })
	}
	noError(t, err)
	noError(t, c.startStandby(t.Context()))
	future, err := pgxpool.New(t.Context(), c.standby.URL)
	noError(t, err)
	t.Cleanup(future.Close)
	return &pair{cluster: c, t: t, relay: relay.Start(t, "tcp", c.address()), old: c.admin(), future: future}
}

// appPool returns a pool for the role "app". Its connection string lists the relay to the primary and then the standby, and sets no
// timeouts. The functions in changes can modify the pool's configuration.
func (p *pair) appPool(changes ...func(*pgxpool.Config)) *pgxpool.Pool {
	p.t.Helper()
	config, err := pgxpool.ParseConfig(fmt.Sprintf("postgres://app@%s,%s/postgres?target_session_attrs=read-write", p.relay.Address, addressOf(p.standby)))
	noError(p.t, err)
	for _, change := range changes {
		change(config)
	}
	pool, err := pgxpool.NewWithConfig(p.t.Context(), config)
	noError(p.t, err)
	p.t.Cleanup(pool.Close)
	return pool
}

func (p *pair) set(server *pgxpool.Pool, setting, value string) {
	p.t.Helper()
	for _, statement := range []string{fmt.Sprintf("alter system set %s = '%s'", setting, value), reloadSQL} {
		_, err := server.Exec(p.t.Context(), statement)
		noError(p.t, err)
	}
	p.until(server, "select current_setting($1) = $2", setting, value)
}

// cutReplication lets the standby catch up, and withholds all later commits from it.
func (p *pair) cutReplication() {
	p.t.Helper()
	position, err := one[string](p.t.Context(), p.old, "select pg_current_wal_insert_lsn()::text")
	noError(p.t, err)
	p.until(p.old, "select pg_logical_emit_message(true, 'flush', '') is not null")
	p.until(p.future, "select pg_last_wal_replay_lsn() >= $1::text::pg_lsn", position)
	p.set(p.future, "primary_conninfo", "")
	p.until(p.old, "select count(*) = 0 from pg_stat_replication")
}

func (p *pair) until(server *pgxpool.Pool, condition string, args ...any) {
	p.t.Helper()
	retry(p.t, func(ctx context.Context) error {
		holds, err := one[bool](ctx, server, condition, args...)
		if err == nil && !holds {
			err = fmt.Errorf("still false: %s %v", condition, args)
		}
		return err
	})
}

// awaitListener waits until a worker has run LISTEN on server. It reads the server log, because pg_stat_activity shows a LISTEN only until
// the session's next statement.
func (p *pair) awaitListener(server *devserver.Server) {
	p.t.Helper()
	retry(p.t, func(context.Context) error {
		log, err := os.ReadFile(server.LogFile())
		if err == nil && !bytes.Contains(log, []byte(`listen "pgqueue:default"`)) {
			err = errors.New("the worker is not listening")
		}
		return err
	})
}

func retry(t *testing.T, f func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), progressTimeout)
	defer cancel()
	for err := f(ctx); err != nil; err = f(ctx) {
		if !sleep(ctx, 50*time.Millisecond) {
			t.Fatal(err)
		}
	}
}

func receive[T any](t *testing.T, from <-chan T, what string) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(progressTimeout):
		t.Fatalf("timed out waiting for %s", what)
	}
	return value
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
