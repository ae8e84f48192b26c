package sql

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// upgradeBesideMaintenance checks that an upgrade lets a step of maintenance end while other calls continue, and that the next step does
// not get ahead of it. A step lasts until the test commits it. Each of steps is a call that the installed version has.
func (s testDB) upgradeBesideMaintenance(t *testing.T, loaded []migration, method string, steps ...string) {
	t.Helper()
	monitor, producer := s.connect(t), s.connect(t)
	prepare := must(t)(renderScript(loaded, 0, "prepare.sql"))
	// The steps must begin after the barrier is in place. Migrate and tern keep one that they find.
	s.psql(t, prepare, "-o", os.DevNull)
	from := value[int](t, monitor, "select pgqueue.schema_version()")
	script := must(t)(upgradeScript(loaded, from, "upgrade.sql"))

	running := s.connect(t)
	execute(t, running, "begin; select pgqueue."+steps[0])

	var upgrade errgroup.Group
	var notes string
	migrator := s.connect(t)
	upgrade.Go(func() error {
		switch method {
		case "migrate":
			return migrateTo(t.Context(), migrator, loaded, func(text string) { notes += text })
		case "tern":
			return runTern(t.Context(), migrator, loaded)
		}
		_, stderr, err := s.run(t, "set default_transaction_isolation = serializable;"+script, "psql", "-Xq", "-v", "ON_ERROR_STOP=1")
		if err != nil {
			return fmt.Errorf("%w: %s", err, stderr)
		}
		return nil
	})
	pid := awaitWaiter(t, monitor, running)
	execute(t, producer, "set lock_timeout = '100ms'; select pgqueue.enqueue_unique('send', active_key => 'k')")

	var later errgroup.Group
	for _, step := range steps {
		conn := s.connect(t)
		if strings.HasPrefix(step, "run_job") {
			if next := value[time.Duration](t, conn, "select next_run from pgqueue."+step); next != time.Second {
				t.Errorf("%s runs again after %s", step, next)
			}
			continue
		}
		later.Go(func() error {
			_, err := conn.Exec(t.Context(), "select pgqueue."+step)
			return err
		})
		waiting := fmt.Sprintf("select %d = any (pg_blocking_pids(%d))", pid, conn.PgConn().PID())
		await(t, step+" to wait for the upgrade", nil, func() bool { return value[bool](t, monitor, waiting) })
	}
	execute(t, running, "commit")
	if err := upgrade.Wait(); err != nil || strings.Contains(notes, "in use") {
		t.Errorf("the upgrade returns %v, and says %q", err, notes)
	}
	if err := later.Wait(); err != nil {
		t.Errorf("a later step: %v", err)
	}
	wantResult(t, monitor, "select pgqueue.schema_version()", fmt.Sprint(len(loaded)))
}

const runPrune = "run_job(gen_random_uuid(), 'prune')"

// U1: the queue's own maintenance does not make an upgrade stop the other calls and back off.
func TestU1_MaintenanceGivesWayToAnUpgrade(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, method := range slow.Size([]string{"psql"}, []string{"psql", "migrate", "tern"}) {
		t.Run(method, func(t *testing.T) {
			newMigratedDatabase(t).upgradeBesideMaintenance(t, nextRelease(t, mustLoad(t)), method, runPrune, "maintain()", "prune_step()")
		})
	}
}

// U1: while an upgrade waits for a step of maintenance, it holds up neither schedules nor the transactions that it must wait for.
func TestU1_UpgradeAwaitsMaintenanceHarmlessly(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, loaded := newMigratedDatabase(t), nextRelease(t, mustLoad(t))
	monitor, running, other, migrator := s.connect(t), s.connect(t), s.connect(t), s.connect(t)
	execute(t, monitor, `select pgqueue.declare_schedule('s', '{"task_name": "tick"}', every => '1 hour')`)
	s.psql(t, must(t)(renderScript(loaded, 0, "prepare.sql")), "-o", os.DevNull)
	execute(t, running, "begin; select pgqueue.release_stale()")
	var upgrade errgroup.Group
	upgrade.Go(func() error { return migrateTo(t.Context(), migrator, loaded, func(string) {}) })
	awaitWaiter(t, monitor, running)

	execute(t, other, "set lock_timeout = '100ms'")
	for _, statements := range []string{
		"select pgqueue.enqueue('send'); select pgqueue.maintain()",
		"select count(*) from pgqueue.task_view; select pgqueue.maintain()",
		"analyze pgqueue.task_history",
	} {
		if _, err := other.Exec(t.Context(), statements); err != nil {
			t.Errorf("%s: %v", statements, err)
		}
	}
	execute(t, other, "select pgqueue.run_job(gen_random_uuid(), 'schedules')")
	wantResult(t, other, "select count(runner) from pgqueue.chore where name = 'runner of schedules'", "1")
	execute(t, running, "commit")
	if err := upgrade.Wait(); err != nil {
		t.Error(err)
	}
}

func TestHistoryMaintenanceGivesWay(t *testing.T) {
	for _, version := range withLegacy(olderReleases(t)) {
		steps := []string{"prune()", "reap_lost()"}
		if version >= 35 {
			steps = append(steps, runPrune)
		}
		for _, method := range []string{"migrate", "psql", "tern"} {
			t.Run(fmt.Sprintf("%d/%s", version, method), func(t *testing.T) {
				s := newDatabase(t)
				s.installRelease(t, build(t, checkout(t, version), "./cmd/pgqueue"), version, method)
				s.upgradeBesideMaintenance(t, mustLoad(t), method, steps...)
			})
		}
	}
}
