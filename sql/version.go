package sql

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/jackc/pgx/v5"
)

// firstMarkedVersion is the first schema version that is recorded in the system catalogs as well as in the version table; see
// script/version.sql.
const firstMarkedVersion = 14

// state describes the schema that is installed in a database.
type state struct {
	// version is the schema version of the tables, or 0 if there are none.
	version int
	// recorded holds the versions in the rows of VersionTable, in ascending order. compatibilityRows counts the rows of
	// schema_compatibility. Each of these two fields is set only if the current role may read the corresponding table. readable reports
	// whether the role may read VersionTable.
	recorded          []int
	compatibilityRows int
	readable          bool
	// unfinished holds the functions of the pending steps from after/.
	unfinished []string
	// retired is set if objects that an upgrade has replaced have yet to be dropped. It is never set for an extension, whose objects
	// only its next update can drop.
	retired bool
}

// InstalledVersion returns the schema version of a database, or 0 if pgqueue is not installed. It needs no privileges.
//
// The result matches the tables that the database really has. The rows of [VersionTable] may not, because a partial restore or
// logical replication can change them.
func InstalledVersion(ctx context.Context, conn *pgx.Conn) (int, error) {
	newest, err := Version()
	if err != nil {
		return 0, err
	}
	found, err := readState(ctx, conn, newest, withReadTx)
	return found.version, err
}

// txRunner is withReadTx or withMigrationTx.
type txRunner func(ctx context.Context, conn *pgx.Conn, work func(tx pgx.Tx) error) error

func readState(ctx context.Context, conn *pgx.Conn, newest int, withTx txRunner) (s state, err error) {
	query, err := script{Version: newest}.render("state")
	if err != nil {
		return s, err
	}
	err = withTx(ctx, conn, func(tx pgx.Tx) error {
		if err := s.readRows(ctx, tx); err != nil {
			return err
		}
		return tx.QueryRow(ctx, query, s.recorded).Scan(&s.version, &s.unfinished, &s.retired)
	})
	if err != nil {
		return s, fmt.Errorf("read the schema version: %w", err)
	}
	return s, nil
}

func (s *state) readRows(ctx context.Context, tx pgx.Tx) error {
	var tables []string
	err := scanScript(ctx, tx, "readable tables", nil, nil, &tables)
	if s.readable = slices.Contains(tables, "schema_migration"); err != nil || !s.readable {
		return err
	}
	if err := tx.QueryRow(ctx, "select array(select version from "+VersionTable+" order by 1)").Scan(&s.recorded); err != nil {
		return err
	}
	if !slices.Contains(tables, "schema_compatibility") {
		return nil
	}
	return tx.QueryRow(ctx, "select count(*) from pgqueue.schema_compatibility").Scan(&s.compatibilityRows)
}

// consistent reports whether the version table has exactly one row, with the installed schema's version, and schema_compatibility has
// exactly one row. It also returns true if the current role may not read the version table.
func (s state) consistent() bool {
	return !s.readable || slices.Equal(s.recorded, []int{s.version}) && s.compatibilityRows == 1
}

func (s state) needsWork(newest int) bool {
	return s.version < newest || s.version == newest && (len(s.unfinished) > 0 || s.retired || !s.consistent())
}

// pending returns the unfinished steps, in the order in which they must run.
func (s state) pending(loaded []migration) []afterStep {
	return slices.DeleteFunc(afterSteps(loaded), func(step afterStep) bool { return !slices.Contains(s.unfinished, step.Function) })
}

// mismatchWarning returns a warning if a row of the version table names a different version than that of the installed tables, as happens
// after restoring data from another version. Otherwise it returns "". A row that is merely missing or duplicated causes no warning.
func (s state) mismatchWarning() string {
	switch {
	case s.version == 0 || len(s.recorded) == 0:
		return ""
	case s.recorded[0] < s.version:
		return fmt.Sprintf("This database had the tables of schema %d with rows copied from schema %d, which no migration has converted. "+
			"If they came from a data-only dump, restore it into schema %[2]d instead, and then upgrade.", s.version, s.recorded[0])
	case s.recorded[len(s.recorded)-1] > s.version:
		return fmt.Sprintf("%s said version %d, copied from another database, while the tables had version %d.",
			VersionTable, s.recorded[len(s.recorded)-1], s.version)
	}
	return ""
}

var tableStatement = regexp.MustCompile(`(?m)^\s*(create|drop) table pgqueue\.(\w+)`)

// checkComplete returns an error if a table that the migrations create is missing, has no primary key or is a detached partition. That
// happens if a restore has errors, or leaves out tables or the dump's post-data section, which has the keys and indexes.
func checkComplete(ctx context.Context, conn *pgx.Conn, loaded []migration) error {
	var tables []string
	for _, m := range loaded {
		for _, match := range tableStatement.FindAllStringSubmatch(m.source, -1) {
			if tables = slices.DeleteFunc(tables, func(name string) bool { return name == match[2] }); match[1] == "create" {
				tables = append(tables, match[2])
			}
		}
	}
	var missing, keyless, detached string
	err := withMigrationTx(ctx, conn, func(tx pgx.Tx) error {
		return scanScript(ctx, tx, "incomplete tables", []any{tables}, &missing, &keyless, &detached)
	})
	switch {
	case err != nil:
		return fmt.Errorf("check the tables: %w", err)
	case missing != "":
		return fmt.Errorf("schema pgqueue lacks the tables %s: restore it from a dump that has all of its tables", missing)
	case keyless != "":
		return fmt.Errorf("tables such as pgqueue.%s have no primary key: finish the restore, for example with pg_restore --section=post-data", keyless)
	case detached != "":
		return fmt.Errorf("table pgqueue.%s is not attached to pgqueue.task: run the statement that pgqueue.diagnose() suggests", detached)
	}
	return nil
}

func checkCompatible(ctx context.Context, conn *pgx.Conn, current, own int) error {
	var breaking int
	err := withMigrationTx(ctx, conn, func(tx pgx.Tx) error {
		return scanScript(ctx, tx, "breaking version", nil, &breaking)
	})
	if err != nil {
		return fmt.Errorf("read pgqueue.schema_compatibility: %w", err)
	}
	if breaking > own {
		return fmt.Errorf("%w: the database has version %d, and version %d of it needs a newer pgqueue than this one (%d)",
			ErrSchemaTooNew, current, breaking, own)
	}
	return nil
}
