// Command load replaces the functions of the development database in DATABASE_URL with those of the working tree, in one transaction.
package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/functions"
	"github.com/pgqueue/pgqueue/sql/internal/source"
)

// signatureAdvice explains the failures that follow from "create or replace" being unable to change a function's arguments or result.
const signatureAdvice = "a function's signature has changed: run pgqueue uninstall --yes, which deletes the tasks, and then " +
	"go run ./cmd/pgqueue migrate"

func main() {
	if err := load(context.Background(), os.Getenv("DATABASE_URL"), functions.Files); err != nil {
		fmt.Fprintln(os.Stderr, "load:", err)
		os.Exit(1)
	}
}

func load(ctx context.Context, url string, files fs.FS) (err error) {
	if url == "" {
		return errors.New("set DATABASE_URL to your development database")
	}
	parts, err := source.Render(files)
	if err != nil {
		return err
	}
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close(ctx)) }()
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		for _, p := range parts {
			if _, err := tx.Exec(ctx, p.SQL); err != nil {
				if signatureChanged(err) {
					return errors.Join(err, p.At(signatureAdvice))
				}
				return errors.Join(err, p.At(failingLine(p.SQL, err)))
			}
			if err := p.CheckEnd(); err != nil { // PostgreSQL accepts a missing last semicolon here, but not in a migration
				return err
			}
		}
		return rejectOverloads(ctx, tx)
	})
}

// signatureChanged reports whether err is the result of loading a function over one with another signature. Other argument types create an
// overload, which makes the name in its COMMENT ambiguous; an ambiguous call has a position instead. PostgreSQL rejects other changes itself.
func signatureChanged(err error) bool {
	const ambiguousFunction, invalidFunctionDefinition = "42725", "42P13"
	server, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (server.Code == ambiguousFunction && server.Position == 0 ||
		server.Code == invalidFunctionDefinition && strings.Contains(server.Hint, "DROP "))
}

// rejectOverloads finds the changed signatures that cause no error because the function has no COMMENT. Callers could keep using the old one.
func rejectOverloads(ctx context.Context, tx pgx.Tx) error {
	var names []string
	err := tx.QueryRow(ctx, `select array(
		select proname::text from pg_proc where pronamespace = 'pgqueue'::regnamespace group by 1 having count(*) > 1 order by 1)`).Scan(&names)
	if err == nil && len(names) > 0 {
		return fmt.Errorf("%s: %s", strings.Join(names, ", "), signatureAdvice)
	}
	return err
}

func failingLine(sql string, err error) string {
	if server, ok := errors.AsType[*pgconn.PgError](err); ok {
		if number := source.LineNumber(sql, server.Position); number > 0 {
			return strings.Split(sql, "\n")[number-1]
		}
	}
	return "the line is unknown"
}
