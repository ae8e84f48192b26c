package sql

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// R1: restoring a dump made with --no-acl leaves every function executable by any role that can use the schema. Even so, a producer must
// not be able to make itself an admin, whichever way the owner then grants it access. renew_grants restores the original privileges.
func TestR1_RestoreWithoutACLs(t *testing.T) {
	slow.Long(t)
	s := newMigratedDatabase(t)
	s.fill(t)
	execute(t, s.as("postgres").connect(t), `do $$ begin create role clerk; exception when duplicate_object or unique_violation then null; end $$`)
	execute(t, s.connect(t), "select pgqueue.grant_producer('clerk')")
	sortedSchemaDump := func(s testDB) string {
		return strings.Join(slices.Sorted(strings.Lines(s.dump(t, "--schema-only"))), "")
	}
	for _, single := range []bool{true, false} { // whether the role "tenant" keeps its grant, which is limited to one namespace
		if !single {
			execute(t, s.connect(t), "select pgqueue.revoke_grants('tenant')")
		}
		text, granted := s.dump(t, "--no-acl"), sortedSchemaDump(s)
		for _, first := range []string{"select pgqueue.renew_grants()", "select pgqueue.grant_producer('clerk')", "grant usage on schema pgqueue to clerk"} {
			restored := newDatabase(t)
			restored.psql(t, text, "-o", os.DevNull)
			owner, clerk := restored.connect(t), restored.as("postgres").connect(t)
			execute(t, owner, first)
			execute(t, clerk, "set role clerk")
			for _, call := range []string{"grant_admin('clerk')", "grant_producer('clerk', 'b')", "revoke_grants('shop')", "renew_grants()", "retry(null)"} {
				var failed *pgconn.PgError
				if _, err := clerk.Exec(t.Context(), "select pgqueue."+call); !errors.As(err, &failed) || failed.Code != "42501" {
					t.Errorf("after %s a producer calls %s: %v", first, call, err)
				}
			}
			execute(t, owner, "select pgqueue.renew_grants()")
			execute(t, clerk, "select pgqueue.enqueue('send')")
			wantSameDump(t, "renewed after "+first, sortedSchemaDump(restored), granted)
		}
	}
}
