package sql

import (
	"strconv"
	"testing"
)

// Q55: a task that was retrying before the upgrade is found behind a backlog.
func TestHistoryRetryingTaskIsFound(t *testing.T) {
	versions := olderReleases(t)
	current := build(t, "..", "./cmd/pgqueue")
	for _, version := range versions {
		t.Run(strconv.Itoa(version), func(t *testing.T) {
			s := newDatabase(t)
			s.installRelease(t, build(t, checkout(t, version), "./cmd/pgqueue"), version, "migrate")
			conn := s.connect(t)
			execute(t, conn, `select pgqueue.enqueue('t', max_attempts => 2);
				select pgqueue.fail(id, lease_number, 'broken') from pgqueue.claim(pgqueue.open_lease('w'))`)
			s.upgradeRelease(t, current, version, "migrate")
			execute(t, conn, "select from pgqueue.enqueue_arrays(array_fill('t'::text, '{300}'))")
			wantResult(t, conn, "select cardinality(task_ids) from pgqueue.find_tasks('{RETRYING}')", "1")
		})
	}
}
