package pgqueue

import (
	"encoding/json"
	"errors"
	"os"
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
	text, err := os.ReadFile("../integration/testdata/outage_vectors.json")
	if err != nil {
		t.Fatal(err)
	}
	var table struct {
		Limits []struct {
			Routine string `json:"routine"`
			Refused bool   `json:"refused"`
		} `json:"limits"`
	}
	if err := json.Unmarshal(text, &table); err != nil || len(table.Limits) == 0 {
		t.Fatalf("%d cases, %v", len(table.Limits), err)
	}
	for _, c := range table.Limits {
		if got := unstorable(&pgconn.PgError{Code: "54000", Routine: c.Routine}); got != c.Refused {
			t.Errorf("unstorable is %t for SQLSTATE 54000 from %s", got, c.Routine)
		}
	}
}
