package operate_test

import (
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// L5, A16: tasks are reclaimed, and a busy key gives the race error, although the schema's owner cannot see the server's locks.
func TestL5_HiddenLocks(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the privileges of the catalog are local to a node")
	t.Parallel()
	e := OwnedByRole(t)
	wantReclaimed := func() {
		t.Helper()
		id, lease := e.Add(t, gen.EnqueueParams{TaskName: "send"}), e.Lease(t, time.Hour)
		e.Claim(t, e.Pool, lease, id, "default")
		e.Expire(t, lease)
		e.Reap(t, e.Pool)
		e.WantStatus(t, id, gen.TaskStatusReady)
		e.Discard(t, e.Pool, id)
	}
	const remedy = "select coalesce(remedy, '') from pgqueue.diagnose() where check_name = 'privileges'"
	owner := Value[string](t, e.Pool, "select nspowner::regrole::text from pg_namespace where nspname = 'pgqueue'")
	producer := e.OpenTransaction(t, ReadCommitted)
	Exec(t, producer, "select pgqueue.enqueue_unique('busy')")
	for _, privilege := range []string{"select on pg_locks", "execute on function pg_lock_status()"} {
		Exec(t, e.Pool, "revoke "+privilege+" from public")
		wantReclaimed()
		WantRace(t, ErrorOf(e.Pool.Exec(t.Context(), "select pgqueue.enqueue_unique('busy', wait => false)")), "busy")

		grant := "grant " + privilege + " to " + owner
		WantInOutput(t, Value[string](t, e.Pool, remedy), "`"+grant+"`")
		Exec(t, e.Pool, grant)
		if left := Value[string](t, e.Pool, remedy); left != "" {
			t.Errorf("after %s, the remedy is: %s", grant, left)
		}
	}
	Exec(t, producer, "rollback")
	Exec(t, e.Pool, "revoke select on pg_stat_activity from public")
	wantReclaimed()
}
