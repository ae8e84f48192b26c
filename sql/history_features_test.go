package sql

import (
	"fmt"
	"os"
	"testing"
)

// Work that a release has left unfinished in a sequence, a pause, a wait for children, a failure task or a limit continues after the
// upgrade.
func TestHistoryUnfinishedFeatures(t *testing.T) {
	const firstWithFeatures = 26
	data, err := os.ReadFile("testdata/released_features.sql")
	if err != nil {
		t.Fatal(err)
	}
	const shown = `select concat_ws(E'\n',
		(select json_agg(t order by t.id) from pgqueue.task_view t),
		(select json_agg(e order by t.id) from pgqueue.task_view t, pgqueue.get_expiry(t.id) e),
		(select json_agg(s order by t.id, s.name) from pgqueue.task_view t, pgqueue.list_steps(t.id) s),
		(select json_agg(c order by t.id) from pgqueue.task_view t, pgqueue.list_children(t.id) c),
		(select json_agg(f order by t.id) from pgqueue.task_view t, pgqueue.get_failure(t.id) f),
		(select json_agg(h) from pgqueue.list_halted_sequences() h),
		(select json_agg(p) from pgqueue.list_pauses() p),
		(select json_agg(a) from pgqueue.list_audit() a))`
	for _, version := range olderReleases(t) {
		if version < firstWithFeatures {
			continue
		}
		s := newDatabase(t)
		s.cli(t, build(t, checkout(t, version), "./cmd/pgqueue"), "migrate")
		s.psql(t, string(data), "-o", os.DevNull)
		conn := s.connect(t)
		before := value[string](t, conn, shown)
		mustMigrate(t, conn, mustLoad(t))
		wantSameDump(t, "what the functions show", value[string](t, conn, shown), before)

		// wantRun completes the tasks of a queue that can start, and checks their names and payloads.
		wantRun := func(queue, want string) {
			t.Helper()
			wantResult(t, conn, fmt.Sprintf(`select string_agg(concat_ws(' ', c.name, nullif(c.payload, 'null'), pgqueue.complete(c.id, c.lease_number)), ', ')
				from pgqueue.claim(pgqueue.open_lease('new'), queues => '{%s}', max_tasks => 10) c`, queue), want)
		}
		for _, queue := range []string{"sequence", "pause", "parent", "scope"} {
			wantRun(queue, "null")
		}
		execute(t, conn, `select pgqueue.retry(id) from pgqueue.task_view where queue = 'sequence' and status = 'FAILED';
			select pgqueue.resume_tasks(task_name => 'report');
			select pgqueue.complete(id, lease_number) from pgqueue.task_view where queue = 'scope' and status = 'RUNNING'`)
		for n := 1; n <= 3; n++ {
			wantRun("sequence", fmt.Sprintf("event %d OK", n))
		}
		wantRun("pause", "report OK")
		wantRun("child", "resize OK")
		wantRun("parent", "album OK")
		wantRun("expiry", "code OK")
		wantRun("failure", "refund OK")
		wantRun("scope", "print OK")
		wantResult(t, conn, "select count(*) from pgqueue.task_view where status in ('READY', 'RUNNING')", "0")
		wantResult(t, conn, "select json_agg(v) from pgqueue.check_invariants() v", "null")
	}
}
