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
				return errors.Join(err, p.At(failingLine(p.SQL, err)))
			}
			if err := p.CheckEnd(); err != nil { // PostgreSQL accepts a missing last semicolon here, but not in a migration
				return err
			}
		}
		return nil
	})
}

func failingLine(sql string, err error) string {
	if server, ok := errors.AsType[*pgconn.PgError](err); ok {
		if number := source.LineNumber(sql, server.Position); number > 0 {
			return strings.Split(sql, "\n")[number-1]
		}
	}
	return "the line is unknown"
}
