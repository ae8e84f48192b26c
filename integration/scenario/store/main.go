// Command store saves the calls of package scenario in the new table scenario.call, for bench/growth. It connects to the database that the
// PG* environment variables select.
package main

import (
	"context"
	"errors"
	"log"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/integration/scenario"
)

func main() {
	if err := store(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func store(ctx context.Context) (err error) {
	conn, err := pgx.Connect(ctx, "")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close(ctx)) }()
	calls, err := scenario.List(ctx, conn)
	if err != nil {
		return err
	}
	if _, err := conn.Exec(ctx, scenario.Fixture+`;
		create table scenario.call (name text primary key, function text, statement text, tuned boolean)`); err != nil {
		return err
	}
	_, err = conn.CopyFrom(ctx, pgx.Identifier{"scenario", "call"}, []string{"name", "function", "statement", "tuned"},
		pgx.CopyFromSlice(len(calls), func(i int) ([]any, error) {
			return []any{calls[i].Name, calls[i].Function, calls[i].Call, calls[i].Tuned}, nil
		}))
	return err
}
