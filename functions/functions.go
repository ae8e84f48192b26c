// Package functions embeds the queue's PL/pgSQL functions, one per file. install.sql lists them in order.
package functions

import "embed"

// Files holds install.sql and the files that it includes.
//
//go:embed *.sql */*.sql */*/*.sql */*/*/*.sql
var Files embed.FS
