package sql

import (
	"slices"
	"strings"
	"testing"
)

// U1: a call that began before the upgrade, or that a view makes, runs in the new function although that has lost an argument. It fails
// only if it passes that argument.
func TestHistoryRemovedArguments(t *testing.T) {
	const release = 46 // the last one that has these arguments
	if !slices.Contains(olderReleases(t), release) {
		t.Skip("only the newest release is selected")
	}
	s, loaded := newDatabase(t), mustLoad(t)
	s.cli(t, build(t, checkout(t, release), "./cmd/pgqueue"), "migrate")
	conn := s.connect(t)
	execute(t, conn, `create view health as select count(*) >= 0 as works from pgqueue.diagnose();
		create view claimed as select count(*) from pgqueue.claim(pgqueue.open_lease('w'));
		create view declared as select from pgqueue.declare_task('report', queue => 'reports');
		create view pruned as select from pgqueue.prune();
		create view limits_kept as select from pgqueue.declare_task('report', keep_limits => true);
		select pgqueue.enqueue('send')`)
	mustMigrate(t, conn, loaded)

	wantResult(t, conn, "select works::text from health", "true")
	wantResult(t, conn, "select * from claimed", "1")
	execute(t, conn, "select from declared, pruned")
	if _, err := conn.Exec(t.Context(), "select from limits_kept"); err == nil || !strings.Contains(err.Error(), "no argument keep_limits") {
		t.Errorf("a call with a removed argument returns %v", err)
	}
}
