// Package gen is the typed client of the SQL functions in schema pgqueue: one Go function for each, with the arguments, rows,
// enums and comments that a migrated database has. Package pgqueue is built on it; prefer that unless you need the raw calls.
//
// Three files are generated and checked in: functions.gen.go; schema.sql, which describes the schema to sqlc; and
// pgqueue/aliases.gen.go, which exports the types in generate/alias_list.go from package pgqueue and documents their fields.
// After changing the SQL or that list:
//
//	go run ./gen/generate           regenerate them
//	go run ./gen/generate -check    fail if they are out of date
//
// The generator starts a temporary server from the local PostgreSQL binaries. To use a running one instead, as a role
// that may create databases (it creates one and drops it):
//
//	go run ./gen/generate -database-url postgres://...
//	PGQUEUE_GENERATE_DATABASE_URL=postgres://... go run ./gen/generate
//
// How SQL becomes Go:
//
//   - Arguments are the fields of a Params struct and are passed by name. A nil optional one (the function gives it a default) is
//     left out of the call. integer and smallint map to int, and bigint to int64.
//   - Columns of views and composite types are nullable, so they are pointers, unless the last line of the type's comment is
//     "Never null: a, b, c." A null enum is the empty string, a null array or jsonb is nil; JSON null is json.RawMessage("null").
//   - A set is a slice, a composite value a struct. A single value is a pointer if the function's comment says "or null when".
//   - Names that start with an underscore are internal to the database and have no Go function.
//
// All calls work in every query execution mode of pgx, and need no types registered on the connection. In the modes exec and
// simple_protocol pgx itself reads times and intervals only in the server's default styles, DateStyle ISO and IntervalStyle postgres.
package gen

//go:generate go run ./generate
