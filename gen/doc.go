// Package gen is a typed client for the SQL functions in schema pgqueue. It has one Go function for each public SQL function. The
// arguments, row types, enums and comments are generated from the catalog of a migrated database. Package pgqueue is built on this package.
// Use package pgqueue unless you need to call the SQL functions directly:
//
//	receipt, err := gen.EnqueueUnique(ctx, pool, gen.EnqueueUniqueParams{TaskName: "send_invoice", ActiveKey: new("order:7")})
//
// Four files are generated and checked in:
//
//   - functions.gen.go contains the Go functions and their types.
//   - schema.sql describes the schema to sqlc.
//   - internal_types.sql defines the internal types, for readers of the SQL functions.
//   - pgqueue/aliases.gen.go declares documented aliases in package pgqueue for the types listed in generate/alias_list.go.
//
// After changing the SQL or alias_list.go, run the generator:
//
//	go run ./gen/generate           regenerate the files
//	go run ./gen/generate -check    fail if they are out of date
//
// The generator starts a temporary server from the local PostgreSQL binaries. To use a running server instead, pass its URL in one of these
// ways. The role must be allowed to create databases, because the generator creates one and then drops it.
//
//	go run ./gen/generate -database-url postgres://...
//	PGQUEUE_GENERATE_DATABASE_URL=postgres://... go run ./gen/generate
//
// SQL maps to Go as follows:
//
//   - A function's arguments are the fields of a Params struct, and are passed by name. An argument that has a default in SQL is optional,
//     and is left out of the call if its field is nil.
//   - A Params struct that is comparable in a release stays so: an array, jsonb or bytea argument that it gains is a pointer to a slice.
//   - The types integer and smallint map to int, and bigint maps to int64.
//   - Columns of views and composite types are nullable, so they map to pointers. The exceptions are the columns listed in the last line of
//     the type's SQL comment, in the form "Never null: a, b, c."
//   - For a column of an enum type, NULL is the empty string. For an array or jsonb column, NULL is nil. The JSON value null is
//     json.RawMessage("null").
//   - A set maps to a slice, and a composite value to a struct. A scalar result is a pointer if the function's SQL comment contains the
//     words "or null when".
//   - SQL functions whose names start with an underscore are internal, and have no Go function.
//
// All calls work in every query execution mode of pgx, and need no types registered on the connection. In the modes exec and
// simple_protocol, pgx can parse times and intervals only in the server's default styles: DateStyle ISO and IntervalStyle postgres.
package gen

//go:generate go run ./generate
