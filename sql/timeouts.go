package sql

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	queryCanceled, transactionTimedOut = "57014", "25P04"

	transactionSettings = migrationPrelude + "set local jit = off"

	poolerAdvice = "through a pooler, statement_timeout and transaction_timeout apply to index builds: connect directly, " +
		"or turn them off for this role"
)

// liftTimeouts returns the statements that lift the role's limits for the current transaction.
var liftTimeouts = sync.OnceValues(func() (string, error) { return script{}.render("lift timeouts") })

// withReadTx runs work in a READ COMMITTED transaction with its own search path, lock timeout and idle timeout.
func withReadTx(ctx context.Context, conn *pgx.Conn, work func(tx pgx.Tx) error) error {
	return withSettings(ctx, conn, "set local idle_in_transaction_session_timeout = '30s'", work)
}

// withMigrationTx is like withReadTx, but also lifts the role's limits on the duration of statements and transactions.
func withMigrationTx(ctx context.Context, conn *pgx.Conn, work func(tx pgx.Tx) error) error {
	lift, err := liftTimeouts()
	if err != nil {
		return err
	}
	return withSettings(ctx, conn, lift, work)
}

func withSettings(ctx context.Context, conn *pgx.Conn, settings string, work func(tx pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		if err := execEach(ctx, conn, transactionSettings, settings); err != nil {
			return err
		}
		return work(tx)
	})
}

// execEach sends each text as a message of its own. The pooler PgDog refuses a message that has both SET and other statements.
func execEach(ctx context.Context, conn *pgx.Conn, texts ...string) error {
	for _, text := range texts {
		if _, err := conn.Exec(ctx, text); err != nil {
			return err
		}
	}
	return nil
}

// withoutSessionTimeouts lifts the inherited timeouts while work runs, and then restores them. Through a pooler it only runs work,
// because the settings would stay on a server connection that other clients use.
func (m migrator) withoutSessionTimeouts(ctx context.Context, work func() error) (err error) {
	if m.pooled {
		return work()
	}
	save, err := script{}.render("save session timeouts")
	if err != nil {
		return err
	}
	var restore string
	if err := m.conn.QueryRow(ctx, save).Scan(&restore); err != nil {
		return fmt.Errorf("read the session's timeouts: %w", err)
	}
	defer func() {
		if m.conn.IsClosed() {
			return
		}
		if _, failed := m.conn.Exec(context.WithoutCancel(ctx), restore); failed != nil {
			err = errors.Join(err, fmt.Errorf("restore the session's timeouts: %w", failed))
		}
	}()
	if err := m.run(ctx, script{}, "lift session timeouts"); err != nil {
		return err
	}
	return work()
}

func timedOut(err error) bool {
	var server *pgconn.PgError
	return errors.As(err, &server) && (server.Code == queryCanceled || server.Code == transactionTimedOut)
}
