package sql

import (
	"fmt"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// VACUUM must not truncate the queue's tables. Truncation takes an ACCESS EXCLUSIVE lock, which would cancel queries on standbys.
func TestVacuumDoesNotTruncate(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := newMigratedDatabase(t).connect(t)
	execute(t, conn, "select pgqueue.set_retention('0'), pgqueue.enqueue_arrays(array_fill(text 'burst', '{200}'))")
	execute(t, conn, "select pgqueue.complete(id, lease_number) from pgqueue.claim(pgqueue.open_lease('w'), max_tasks => 200)")
	const size = "select pg_relation_size('pgqueue.task_live')"
	before := value[int](t, conn, size)
	execute(t, conn, "vacuum pgqueue.task_live")
	if after := value[int](t, conn, size); after != before {
		t.Errorf("vacuum truncated task_live from %d to %d bytes", before, after)
	}
	wantResult(t, conn, `select coalesce(string_agg(relname, ', '), 'none') from pg_class
		where relnamespace = 'pgqueue'::regnamespace and relkind = 'r' and relname not like 'schema\_%'
			and ('vacuum_truncate=off' = any (reloptions)) is not true`, "none")

	// An explicit "vacuum (truncate)", as described in docs/operate/maintenance.md, still shrinks the table.
	execute(t, conn, "vacuum (truncate) pgqueue.task_live")
	wantResult(t, conn, size, "0")
}

func TestUpgradeKeepsStorageOptions(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	loaded, conn := mustLoad(t), newDatabase(t).connect(t)
	mustMigrate(t, conn, loaded[:4])
	execute(t, conn, "alter table pgqueue.attempt set (vacuum_truncate = on); alter table pgqueue.unique_window set (autovacuum_vacuum_scale_factor = 0.5)")
	mustMigrate(t, conn, loaded)
	const options = "select reloptions::text from pg_class where oid = 'pgqueue.%s'::regclass"
	wantResult(t, conn, fmt.Sprintf(options, "attempt"), "{vacuum_truncate=on}")
	wantResult(t, conn, fmt.Sprintf(options, "unique_window"), "{fillfactor=90,autovacuum_vacuum_scale_factor=0.5,vacuum_truncate=off}")
}
