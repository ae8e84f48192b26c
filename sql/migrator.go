package sql

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/tern/v2/migrate"
)

// migrator runs the online upgrade that README.md describes. It does not use tern's Migrator, which commits after each migration,
// resets the session's settings, and takes a lock that all users of tern share.
type migrator struct {
	conn   *pgx.Conn
	loaded []migration
	notify func(text string)
}

// currentVersion creates the version table if it is missing.
func currentVersion(ctx context.Context, conn *pgx.Conn) (version int, err error) {
	_, err = conn.Exec(ctx, `do $$ begin
		if pg_catalog.to_regclass('pgqueue.schema_migration') is null then
			create table pgqueue.schema_migration (version pg_catalog.int4 not null);
			insert into pgqueue.schema_migration values (0);
		end if;
	end $$`)
	if err != nil {
		return 0, fmt.Errorf("create %s: %w", VersionTable, err)
	}
	if err := conn.QueryRow(ctx, "select version from "+VersionTable).Scan(&version); err != nil {
		return 0, fmt.Errorf("read %s: %w", VersionTable, err)
	}
	if version < 0 {
		return 0, fmt.Errorf("schema pgqueue matches no release: its version is %d", version)
	}
	return version, nil
}

// upgrade commits all pending migrations, or none.
func (m migrator) upgrade(ctx context.Context, from int) error {
	if err := checkOwner(ctx, m.conn); err != nil {
		return err
	}
	steps, err := plan(m.loaded, from, from > 0)
	if err != nil {
		return err
	}
	steps = append(steps, step{"set version", fmt.Sprintf("update %s set version = %d", VersionTable, len(m.loaded))})
	if from == 0 {
		return m.commit(ctx, steps...)
	}
	if err := m.run(ctx, script{From: from}, "check shape", "add barrier", "await transactions"); err != nil {
		return err
	}
	if err = m.commit(ctx, steps...); err == nil || m.conn.IsClosed() {
		return err // a barrier that is left behind stays open, and the next upgrade removes it
	}
	cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	return errors.Join(err, m.run(cleanup, script{}, "remove barrier"))
}

// finish does the work that follows the commit of this upgrade, or of an interrupted one.
func (m migrator) finish(ctx context.Context) error {
	for _, s := range afterSteps(m.loaded) {
		if err := m.runAfterStep(ctx, s); err != nil {
			return fmt.Errorf("the schema is upgraded, but step %s is unfinished, so migrate again: %w", s.Function, err)
		}
	}
	var retired bool
	err := m.transact(ctx, func(tx pgx.Tx) error {
		query, err := script{}.render("retired")
		if err != nil {
			return err
		}
		return tx.QueryRow(ctx, "select exists ("+query+")").Scan(&retired)
	})
	if err != nil || !retired {
		return err
	}
	return m.run(ctx, script{}, "await transactions", "drop retired")
}

func (m migrator) hasFunction(ctx context.Context, name string) (found bool, err error) {
	err = m.conn.QueryRow(ctx, "select pg_catalog.to_regproc($1) is not null", "pgqueue."+name).Scan(&found)
	return found, err
}

// run executes templates, each in its own transaction.
func (m migrator) run(ctx context.Context, data script, names ...string) error {
	for _, name := range names {
		text, err := data.render(name)
		if err != nil {
			return err
		}
		if err := m.commit(ctx, step{name, text}); err != nil {
			return err
		}
	}
	return nil
}

// commit executes steps in one transaction, then reports the notes that they left for the operator.
func (m migrator) commit(ctx context.Context, steps ...step) error {
	var notes string
	err := m.transact(ctx, func(tx pgx.Tx) error {
		for _, s := range steps {
			_, err := tx.Exec(ctx, s.text)
			var failed *pgconn.PgError
			if errors.As(err, &failed) {
				return explain(migrate.MigrationPgError{MigrationName: s.name, Sql: s.text, PgError: failed})
			}
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
		}
		return tx.QueryRow(ctx, "select coalesce(current_setting('pgqueue.upgrade_notes', true), '')").Scan(&notes)
	})
	if err != nil {
		return err
	}
	for note := range strings.Lines(notes) {
		m.notify(strings.TrimSpace(note))
	}
	return nil
}

// transact retries the transaction after a lock timeout or deadlock.
func (m migrator) transact(ctx context.Context, work func(tx pgx.Tx) error) error {
	return giveWay(ctx, m.conn, m.notify, func() error {
		return pgx.BeginTxFunc(ctx, m.conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
			// The timeout releases the locks of a migrator that freezes or loses its network.
			if _, err := tx.Exec(ctx, pinned+"set local idle_in_transaction_session_timeout = '30s'; set local jit = off"); err != nil {
				return err
			}
			return work(tx)
		})
	})
}
