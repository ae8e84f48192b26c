package sql

import (
	"os"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// The arguments that prune and diagnose had in schema 3 still take effect.
func TestDeprecatedRetentionArguments(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	data, err := os.ReadFile("testdata/released_data.sql")
	if err != nil {
		t.Fatal(err)
	}
	conn := newMigratedDatabase(t).connect(t)
	execute(t, conn, string(data))
	execute(t, conn, `create or replace function pgqueue._now() returns timestamptz language sql as $$ select clock_timestamp() + interval '3 days' $$`)
	for arguments, kept := range map[string]string{
		"":                               "discarded failed lost successful",
		"lost_retention => '1 day'":      "discarded failed successful",
		"discarded_retention => '1 day'": "failed lost successful",
		"failed_retention => '1 day', lost_retention => '1 year'": "lost successful",
	} {
		execute(t, conn, "begin; select pgqueue.prune("+arguments+")")
		wantResult(t, conn, "select string_agg(name, ' ' order by name) from pgqueue.task where finished_at is not null", kept)
		execute(t, conn, "rollback")
	}
	wantResult(t, conn, "select severity from pgqueue.diagnose() where check_name = 'retention'", "OK")
	wantResult(t, conn, "select severity from pgqueue.diagnose(retention => '1 day') where check_name = 'retention'", "WARNING")
	for _, call := range []string{"prune(lost_retention", "prune(discarded_retention", "diagnose(retention"} {
		if _, err := conn.Exec(t.Context(), "select pgqueue."+call+" => '-1 day')"); err == nil || !strings.Contains(err.Error(), "22023") {
			t.Errorf("%s is negative: got %v, want 22023", call, err)
		}
	}
}
