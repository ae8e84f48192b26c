package pgtest

import (
	"os"
	"testing"
)

// Alone asks for a [Private] database, on a server that runs no other test of the package meanwhile. A test needs it to count pages or
// index entries, or to read other statistics: another test's transactions keep dead rows from being removed, even in another database.
// Neither the test nor its parents may call t.Parallel.
func Alone() Option { return func(k *kind) { k.private, k.alone = true, true } }

const alonePrefix = "PGTEST_ALONE_"

// markAlone records that t has the database alone. It uses t.Setenv because that panics if the test is parallel, or becomes so later.
func markAlone(t testing.TB, database string) { t.Setenv(alonePrefix+database, "1") }

// IsAlone reports whether the database of that name was made with [Alone].
func IsAlone(database string) bool { return os.Getenv(alonePrefix+database) != "" }
