package sql

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const raisedException = "P0001"

// MissingFunctions returns the names of the functions of schema [Version] that a database of that version lacks. [Migrate] installs them
// again. It returns none for a database of any other version, and needs no privileges.
func MissingFunctions(ctx context.Context, conn *pgx.Conn) ([]string, error) {
	loaded, err := load()
	if err != nil {
		return nil, err
	}
	found, err := readState(ctx, conn, len(loaded), withReadTx)
	if err != nil {
		return nil, err
	}
	missing, err := missingFunctions(ctx, conn, loaded, found, withReadTx)
	if missing == "" {
		return nil, err
	}
	return strings.Split(missing, ", "), err
}

// missingFunctions returns the names of the missing functions, separated by commas, if the database has the last version in loaded.
func missingFunctions(ctx context.Context, conn *pgx.Conn, loaded []migration, found state, withTx txRunner) (missing string, err error) {
	if found.version != len(loaded) {
		return "", nil
	}
	names, err := namesIn(loaded[len(loaded)-1].functions)
	if err != nil {
		return "", err
	}
	err = withTx(ctx, conn, func(tx pgx.Tx) error {
		return scanScript(ctx, tx, "missing functions", []any{strings.Split(names, ",")}, &missing)
	})
	if err != nil {
		return "", fmt.Errorf("check the functions: %w", err)
	}
	return missing, nil
}

// reinstallFunctions installs all functions again, as an upgrade does, if the schema has the newest version but lacks some of them. If the
// role or the tables do not allow that, it only says so: services migrate at every start, and may not need those functions.
func (m migrator) reinstallFunctions(ctx context.Context) error {
	found, err := m.readState(ctx)
	if err != nil {
		return err
	}
	missing, err := missingFunctions(ctx, m.conn, m.loaded, found, withMigrationTx)
	if err != nil || missing == "" {
		return err
	}
	if err := checkComplete(ctx, m.conn, m.loaded); err != nil {
		return err
	}
	var rejected *pgconn.PgError
	if err := m.run(ctx, script{From: found.version}, "check reinstall"); errors.As(err, &rejected) && rejected.Code == raisedException {
		m.notify(fmt.Sprintf("the functions %s are missing, and cannot be installed: %s. %s", missing, rejected.Message, rejected.Hint))
		return nil
	} else if err != nil {
		return err
	}
	closeBarrier, err := script{}.render("close barrier")
	if err != nil {
		return err
	}
	functions, err := replaceFunctions(m.loaded)
	if err != nil {
		return err
	}
	err = m.behindBarrier(ctx, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, closeBarrier); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, block(functions))
		return err
	})
	if err != nil {
		return fmt.Errorf("install the missing functions %s: %w", missing, err)
	}
	m.notify("installed all functions again, because these were missing: " + missing)
	return nil
}
