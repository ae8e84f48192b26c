package sql

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Contents counts the tasks that Uninstall would delete, across all namespaces.
type Contents struct {
	Tasks   int64 // of any state
	Pending int64 // READY or RUNNING
	Running int64
}

// LookInside counts a database's tasks, and reports whether the pgqueue schema exists. If the schema exists but lacks the task table, as in
// a partial installation, it returns true and zero counts.
func LookInside(ctx context.Context, conn *pgx.Conn) (found Contents, installed bool, err error) {
	var table bool
	err = conn.QueryRow(ctx, `select pg_catalog.to_regnamespace('pgqueue') is not null, pg_catalog.to_regclass('pgqueue.task') is not null`).
		Scan(&installed, &table)
	if err != nil || !table {
		return found, installed, err
	}
	err = conn.QueryRow(ctx, `select count(*), count(*) filter (where t.status in ('READY', 'RUNNING')), count(*) filter (where t.status = 'RUNNING')
		from pgqueue.task t`).Scan(&found.Tasks, &found.Pending, &found.Running)
	return found, installed, err
}

// UninstallWarnings describes your own objects that would make [Uninstall] fail, and your functions that would fail after it, with their
// triggers. It finds functions by their text, so it misses names that are computed or that rely on the session's search path.
func UninstallWarnings(ctx context.Context, conn *pgx.Conn) (warnings []string, err error) {
	query, err := script{}.render("uninstall warnings")
	if err != nil {
		return nil, err
	}
	begin, end := "begin", "rollback"
	if conn.PgConn().TxStatus() != 'I' { // The caller's transaction must stay open, and keep its settings.
		begin, end = "savepoint pgqueue", "rollback to pgqueue; release pgqueue"
	}
	if err = execEach(ctx, conn, begin, transactionSettings); err == nil {
		err = conn.QueryRow(ctx, query).Scan(&warnings)
		_, endErr := conn.Exec(context.WithoutCancel(ctx), end)
		err = errors.Join(err, endErr)
	}
	if err != nil {
		return nil, fmt.Errorf("look for objects that use the schema: %w", err)
	}
	return warnings, nil
}

// UninstallScript returns SQL that removes the pgqueue schema and all tasks, regardless of how pgqueue was installed. The SQL is one
// statement, which fails if other objects depend on the schema, and warns of functions that use it.
func UninstallScript() (string, error) { return script{}.render("uninstall.sql") }

// Uninstall removes the pgqueue schema and all tasks. It returns a list of the objects that remain because another role owns them. If other
// sessions hold locks that block the removal, Uninstall retries until ctx is done. It reports those sessions to notify, or to slog if
// notify is nil. It likewise reports your functions and triggers that fail until the schema is installed again; see [UninstallWarnings].
func Uninstall(ctx context.Context, conn *pgx.Conn, notify func(text string)) (left []string, err error) {
	text, err := script{Warned: true}.render("uninstall.sql")
	if err != nil {
		return nil, err
	}
	warnings, err := UninstallWarnings(ctx, conn)
	if err != nil {
		return nil, err
	}
	notify = orLog(ctx, notify)
	err = retryOnLockTimeout(ctx, conn, notify, func() error {
		_, err := conn.Exec(ctx, text)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, warning := range warnings {
		notify(warning)
	}
	rows, err := conn.Query(ctx, `select s.srvname::text from pg_catalog.pg_foreign_server s where s.srvname = 'pgqueue_loopback'`)
	if err != nil {
		return nil, fmt.Errorf("list remaining objects: %w", err)
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (string, error) {
		var name string
		err := row.Scan(&name)
		return "foreign server " + name, err
	})
}
