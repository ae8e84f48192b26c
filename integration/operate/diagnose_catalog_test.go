package operate_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestDiagnose_DamagedCatalog(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	NotOnCitus(t, "distributed tables have no trigger")
	e := NewEnv(t, pgtest.Private())
	conn := e.Session(t, ReadCommitted)
	repair := func(check, about string) {
		t.Helper()
		const findings = " from pgqueue.diagnose() where check_name = $1 and severity <> 'OK' and description ~ $2"
		ApplyRemedy(t, conn, Value[string](t, conn, "select remedy"+findings, check, about))
		if n := Value[int](t, conn, "select count(*)"+findings, check, about); n != 0 {
			t.Errorf("%d findings about %q remain after the remedy", n, about)
		}
	}
	Exec(t, conn, "alter table pgqueue.deferred_notification disable trigger notify_at_commit")
	repair("notify_trigger", "disabled")
	Exec(t, conn, "drop trigger notify_at_commit on pgqueue.deferred_notification")
	repair("notify_trigger", "missing")

	// The reindex has created its indexes when it begins to wait for the writer.
	writer := e.OpenTransaction(t, ReadCommitted)
	Exec(t, writer, "lock pgqueue.signal in row exclusive mode")
	Exec(t, conn, "set lock_timeout = '50ms'")
	WantError(t, ErrorOf(conn.Exec(t.Context(), "reindex table concurrently pgqueue.signal")), "55P03")
	Exec(t, conn, "reset lock_timeout")
	Exec(t, writer, "rollback")
	repair("indexes", `pg_toast\.`)
}
