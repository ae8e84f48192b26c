package pgqueue

import (
	"errors"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// N2: a serialization failure that Citus detects at commit, and reports as an internal error, becomes ErrRace. Other internal errors do
// not.
func TestWrap_RaceOnCitus(t *testing.T) {
	for message, want := range map[string]bool{"could not commit transaction for shard 102008 on at least one node": true, "out of luck": false} {
		if got := errors.Is(wrap(&pgconn.PgError{Code: "XX000", Message: message}), ErrRace); got != want {
			t.Errorf("%q is a race: %t, want %t", message, got, want)
		}
	}
}

func TestUnstorable_LimitsOfTheServer(t *testing.T) {
	for routine, want := range map[string]bool{
		"convertJsonbArray": true, "PreCommit_Notify": false, "GetNewTransactionId": false, "GetNewMultiXactId": false,
	} {
		if got := unstorable(&pgconn.PgError{Code: "54000", Routine: routine}); got != want {
			t.Errorf("unstorable is %t for SQLSTATE 54000 from %s", got, routine)
		}
	}
}
