package conn

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestUnavailableFollowsTheSharedTable(t *testing.T) {
	text, err := os.ReadFile("../../integration/testdata/outage_vectors.json")
	if err != nil {
		t.Fatal(err)
	}
	var table struct {
		Cases []struct {
			Code     string `json:"code"`
			Severity string `json:"severity"`
			Name     string `json:"name"`
			Outage   bool   `json:"outage"`
		} `json:"cases"`
	}
	if err := json.Unmarshal(text, &table); err != nil || len(table.Cases) == 0 {
		t.Fatalf("%d cases, %v", len(table.Cases), err)
	}
	for _, c := range table.Cases {
		for _, server := range []*pgconn.PgError{
			{Code: c.Code, Severity: "translated", SeverityUnlocalized: c.Severity},
			{Code: c.Code, Severity: c.Severity},
		} {
			if got := Unavailable(fmt.Errorf("call: %w", server)); got != c.Outage {
				t.Errorf("%s: Unavailable(%#v) = %t", c.Name, server, got)
			}
		}
	}
	if !Unavailable(io.EOF) || Unavailable(nil) {
		t.Error("a call without a reply must be an outage, and a success must not")
	}
}

func TestSomeOutagesLeaveTheServerReachable(t *testing.T) {
	for _, code := range []string{"53100", "53200", "55P03", "57014", "58030"} {
		if Unreachable(&pgconn.PgError{Code: code, Severity: "ERROR"}) {
			t.Errorf("%s counts as an unreachable server", code)
		}
	}
}

func TestFullServerOrPooler(t *testing.T) {
	for _, c := range []struct {
		code, message string
		full          bool
	}{
		{"53300", "sorry, too many clients already", true},
		{"08P01", "no more connections allowed (max_client_conn)", true},
		{"XX000", "Max client connections reached", true},
		{"XX000", "(EMAXCONNSESSION) max clients reached in session mode - max clients are limited to pool_size: 15", true},
		{"XX000", "Tenant or user not found", false},
	} {
		if got := full(&pgconn.PgError{Code: c.code, Severity: "FATAL", Message: c.message}); got != c.full {
			t.Errorf("%s: full is %t", c.message, got)
		}
	}
}
