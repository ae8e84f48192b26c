package sql

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// migrator installs the schema, or upgrades it while the queue is in use, as sql/README.md describes.
type migrator struct {
	conn   *pgx.Conn
	loaded []migration
	notify func(text string)
	pooled bool // conn goes through a connection pooler
}

// migrateVersions brings the schema to the last version in loaded, and returns its versions before and after.
func migrateVersions(ctx context.Context, conn *pgx.Conn, loaded []migration, notify func(text string)) (before, after int, err error) {
	s, err := checkServer(ctx, conn)
	if err != nil {
		return 0, 0, err
	}
	m, newest := migrator{conn: conn, loaded: loaded, notify: orLog(ctx, notify)}, len(loaded)
	found, err := m.readState(ctx)
	if err != nil {
		return 0, 0, err
	}
	if s.extension && found.version < newest {
		return 0, 0, errors.New(`pgqueue is installed in this database as an extension: upgrade it with "alter extension pgqueue update"`)
	}
	before = found.version
	if found.version == newest {
		if err := m.run(ctx, script{}, "remove abandoned barrier"); err != nil {
			return 0, 0, err
		}
	}
	missing, err := missingFunctions(ctx, conn, loaded, found, withMigrationTx)
	if err != nil {
		return 0, 0, err
	}
	if found.needsWork(newest) || missing != "" {
		if m.pooled, err = isPooled(ctx, conn); err != nil {
			return 0, 0, err
		}
		err = m.withoutSessionTimeouts(ctx, func() (err error) {
			found, err = m.migrate(ctx)
			return err
		})
		if err != nil {
			return 0, 0, err
		}
	}
	if found.version > newest {
		return before, found.version, checkCompatible(ctx, conn, found.version, newest)
	}
	if err := checkComplete(ctx, conn, loaded); err != nil {
		return 0, 0, err
	}
	return before, newest, m.reportReplication(ctx, found)
}

// migrate takes the migration lock, and installs or upgrades the schema, repairs its functions or its recorded version, or finishes an
// interrupted upgrade, as needed. It returns the state of the database before these changes.
func (m migrator) migrate(ctx context.Context) (found state, err error) {
	unlock, err := lock(ctx, m.conn, m.pooled, m.notify)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, unlock()) }()

	if err := m.reinstallFunctions(ctx); err != nil {
		return found, err
	}
	newest := len(m.loaded)
	if found, err = m.readState(ctx); err != nil {
		return found, err
	}
	switch {
	case !found.needsWork(newest):
		return found, nil
	case found.version == 0:
		err = m.install(ctx)
	case found.version < newest:
		err = m.upgrade(ctx, found.version)
	case !found.consistent():
		err = m.run(ctx, script{Version: newest}, "repair version")
	}
	if err != nil {
		return found, err
	}
	if warning := found.mismatchWarning(); warning != "" {
		m.notify(warning)
	}
	return found, m.finish(ctx, found)
}

func (m migrator) readState(ctx context.Context) (state, error) {
	return readState(ctx, m.conn, len(m.loaded), withMigrationTx)
}

func (m migrator) install(ctx context.Context) error {
	if err := createSchema(ctx, m.conn); err != nil {
		return err
	}
	if err := m.commit(ctx, func(tx pgx.Tx) error { return createVersionTable(ctx, tx) }); err != nil {
		return err
	}
	if err := checkOwner(ctx, m.conn); err != nil {
		return err
	}
	return m.commit(ctx, func(tx pgx.Tx) error { return plan{loaded: m.loaded}.apply(ctx, tx) })
}

// upgrade applies all migrations after the given version in one transaction.
func (m migrator) upgrade(ctx context.Context, from int) error {
	if err := checkOwner(ctx, m.conn); err != nil {
		return err
	}
	if err := m.run(ctx, script{From: from}, "check upgrade"); err != nil {
		return err
	}
	return m.behindBarrier(ctx, func(tx pgx.Tx) error { return plan{loaded: m.loaded, from: from, online: true}.apply(ctx, tx) })
}

// behindBarrier runs work, which replaces the functions, in one transaction. It first commits the barrier, a check at the start of every
// public function that makes new calls wait during that transaction. If the transaction fails, it removes the barrier.
func (m migrator) behindBarrier(ctx context.Context, work func(tx pgx.Tx) error) error {
	if err := m.run(ctx, script{}, "add barrier", "await transactions"); err != nil {
		return err
	}
	err := m.commit(ctx, work)
	if err == nil || m.conn.IsClosed() {
		// a closed connection cannot remove the barrier, but the barrier blocks calls only during an upgrade's transaction, and the next
		// migration removes it
		return err
	}
	cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	return errors.Join(err, m.run(cleanup, script{}, "remove barrier"))
}

// finish runs the unfinished index builds and data repairs (the files in after/), and then drops the objects that an upgrade has replaced.
// This also completes an earlier upgrade that was interrupted after its commit. before is the state before the migration.
func (m migrator) finish(ctx context.Context, before state) error {
	found, err := m.readState(ctx)
	if err != nil {
		return err
	}
	steps := found.pending(m.loaded)
	for i, s := range steps {
		if err := m.runAfterStep(ctx, s); err != nil {
			m.notify("the queue can be used, but migrate again to finish these steps: " + stepNames(steps[i:]))
			if m.pooled && timedOut(err) {
				m.notify(poolerAdvice)
			}
			return fmt.Errorf("the schema is upgraded, but step %s is unfinished, so migrate again: %w", s.Function, err)
		}
	}
	if left := before.pending(m.loaded); len(left) > 0 {
		m.notify("finished the steps that an earlier migration had left: " + stepNames(left))
	}
	if !found.retired {
		return nil
	}
	return m.run(ctx, script{}, "await transactions", "drop retired")
}

// reportReplication sends to notify the problems that pgqueue.diagnose finds with publications and subscriptions. If the schema was just
// upgraded and its tables are in a publication, it also says that the subscribers must be migrated. before is the state of the database
// before the migration.
func (m migrator) reportReplication(ctx context.Context, before state) error {
	available, err := m.hasFunction(ctx, "_diagnose_replication")
	if err != nil || !available {
		return err
	}
	return m.run(ctx, script{From: before.version, Version: len(m.loaded)}, "report replication")
}

func (m migrator) hasFunction(ctx context.Context, name string) (found bool, err error) {
	err = m.conn.QueryRow(ctx, "select pg_catalog.to_regproc($1) is not null", "pgqueue."+name).Scan(&found)
	return found, err
}

// run renders the named templates of script/ with data, and executes each in its own transaction.
func (m migrator) run(ctx context.Context, data script, names ...string) error {
	for _, name := range names {
		text, err := data.render(name)
		if err != nil {
			return err
		}
		if err := m.exec(ctx, text); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (m migrator) exec(ctx context.Context, statements string) error {
	return m.commit(ctx, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, statements)
		return err
	})
}

// commit runs work in one transaction. The SQL that work executes can leave notes for the operator in the setting pgqueue.upgrade_notes.
// After the transaction has committed, commit passes each line of those notes to m.notify.
func (m migrator) commit(ctx context.Context, work func(tx pgx.Tx) error) error {
	var notes string
	err := m.transact(ctx, func(tx pgx.Tx) error {
		if err := work(tx); err != nil {
			return err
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

// transact runs work in a transaction, and retries it after a lock timeout or deadlock.
func (m migrator) transact(ctx context.Context, work func(tx pgx.Tx) error) error {
	return retryOnLockTimeout(ctx, m.conn, m.notify, func() error { return withMigrationTx(ctx, m.conn, work) })
}

// scanScript runs the query that the named template of script/ defines, and scans its row into dest.
func scanScript(ctx context.Context, tx pgx.Tx, name string, args []any, dest ...any) error {
	query, err := script{}.render(name)
	if err != nil {
		return err
	}
	return tx.QueryRow(ctx, query, args...).Scan(dest...)
}
