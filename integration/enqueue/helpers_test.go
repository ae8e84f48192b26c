package enqueue_test

import (
	"errors"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// keysInOrder returns n keys for the task type "send". They are sorted by hash, which is the order in which enqueue_many locks them.
func keysInOrder(t testing.TB, db gen.DB, n int) []string {
	t.Helper()
	return Value[[]string](t, db, `select array_agg(k order by pgqueue._lock_key('send', k)) from generate_series(1, $1::integer) g,
		lateral (select 'k' || g) s (k)`, n)
}

func ids(receipts []gen.Receipt) []uuid.UUID {
	all := make([]uuid.UUID, len(receipts))
	for i, r := range receipts {
		if r.TaskID != nil {
			all[i] = *r.TaskID
		}
	}
	return all
}

// wantEncodingError checks that err is the server's error for a string that contains NUL or invalid UTF-8. That is normally 22021
// (character_not_in_repertoire). In the simple query protocol, a NUL terminates the query string early, which causes 08P01
// (protocol_violation) instead.
func wantEncodingError(t testing.TB, err error) {
	t.Helper()
	var failed *pgconn.PgError
	if !errors.As(err, &failed) || failed.Code != "22021" && failed.Code != "08P01" {
		t.Fatalf("the error is %v, want SQLSTATE 22021 or 08P01", err)
	}
}
