package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// An upgrade renews the grants while the queue is paused, so that must rewrite only the functions that roles lack, and each only once.
func TestRenewalRewritesOnlyMissingGrants(t *testing.T) {
	slow.Long(t)
	e := NewEnv(t, pgtest.Alone())
	var roles []string
	for i, kind := range []gen.RoleKind{gen.RoleKindProducer, gen.RoleKindProducer, gen.RoleKindWorker, gen.RoleKindAdmin} {
		role := e.Role(t, fmt.Sprint("Tenant ", i))
		e.Grant(t, kind, role, e.NS)
		roles = append(roles, Quoted(role))
	}
	const privileges = `select string_agg(p.proname || a::text, ' ' order by p.proname, a::text)
		from pg_proc p, unnest(p.proacl) a where p.pronamespace = 'pgqueue'::regnamespace`
	const updates = "select pg_stat_get_xact_tuples_updated('pg_proc'::regclass)"
	want := Value[string](t, e.Pool, privileges)
	tx := e.Session(t, ReadCommitted)
	Exec(t, tx, "begin")
	Exec(t, tx, "revoke all on function pgqueue.enqueue, pgqueue.claim from "+strings.Join(roles, ", "))
	before := Value[int](t, tx, updates)
	Exec(t, tx, "select pgqueue.renew_grants()")
	if n := Value[int](t, tx, updates) - before; n != 2 {
		t.Errorf("the renewal has rewritten functions %d times, want 2", n)
	}
	Exec(t, tx, "commit")
	if Value[string](t, e.Pool, privileges) != want {
		t.Error("the renewal has not restored exactly the same privileges")
	}
}
