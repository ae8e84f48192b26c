package sql

import (
	"context"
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

// UninstallScript returns SQL that removes the pgqueue schema and all tasks, regardless of how pgqueue was installed. The SQL is one
// statement, which fails if other objects depend on the schema.
func UninstallScript() (string, error) { return script{}.render("uninstall.sql") }

// Uninstall removes the pgqueue schema and all tasks. It returns a list of the objects that remain because another role owns them. If other
// sessions hold locks that block the removal, Uninstall retries until ctx is done. It reports those sessions to notify, or to slog if
// notify is nil.
func Uninstall(ctx context.Context, conn *pgx.Conn, notify func(text string)) (left []string, err error) {
	text, err := UninstallScript()
	if err != nil {
		return nil, err
	}
	err = retryOnLockTimeout(ctx, conn, notify, func() error {
		_, err := conn.Exec(ctx, text)
		return err
	})
	if err != nil {
		return nil, err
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
