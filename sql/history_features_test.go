package sql

import (
	"fmt"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"
)

// upgradeWithData installs a release, runs a psql script and upgrades the database. The upgrade must not change the result of the query shown.
func upgradeWithData(t *testing.T, version int, script, shown string) *pgx.Conn {
	t.Helper()
	data, err := os.ReadFile(script)
	if err != nil {
		t.Fatal(err)
	}
	s := newDatabase(t)
	s.cli(t, build(t, checkout(t, version), "./cmd/pgqueue"), "migrate")
	s.psql(t, string(data), "-o", os.DevNull)
	conn := s.connect(t)
	before := value[string](t, conn, shown)
	mustMigrate(t, conn, mustLoad(t))
	wantSameDump(t, "what the functions show", value[string](t, conn, shown), before)
	return conn
}

// Work that a release has left unfinished in a sequence, a pause, a wait for children, a failure task or a limit continues after the
// upgrade.
func TestHistoryUnfinishedFeatures(t *testing.T) {
	const firstWithFeatures = 26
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
		conn := upgradeWithData(t, version, "testdata/released_features.sql", shown)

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

const firstWithSettings = 35

// The costs, release numbers, shared keys, logs and codec keys that a release has stored still apply after the upgrade.
func TestHistoryStoredSettings(t *testing.T) {
	const shown = `select concat_ws(E'\n',
		(select json_agg(t order by t.id) from pgqueue.task_view t),
		(select json_agg(d order by d.name) from pgqueue.list_declarations() d),
		(select json_agg(r) from pgqueue.explain_rate('llm') r))`
	const claim = "select count(*) from pgqueue.claim((select id from pgqueue.lease where worker = '%s'), queues => '{%s}')"
	for _, version := range olderReleases(t) {
		if version < firstWithSettings {
			continue
		}
		conn := upgradeWithData(t, version, "testdata/released_settings.sql", shown)

		wantResult(t, conn, fmt.Sprintf(claim, "old", "cost"), "0")
		execute(t, conn, `select pgqueue.report_usage(id, lease_number, '{"llm": 250}') from pgqueue.task_view where status = 'RUNNING'`)
		wantResult(t, conn, "select used from pgqueue.explain_rate('llm')", "250")
		execute(t, conn, "select pgqueue.wake_step()")
		wantResult(t, conn, fmt.Sprintf(claim, "old", "cost"), "1")

		const queue = "select queue from pgqueue.task_type where name = 'thumbnail'"
		execute(t, conn, "select pgqueue.declare_task('thumbnail', queue => 'first', release => 1)")
		wantResult(t, conn, queue, "second")
		execute(t, conn, "select pgqueue.withdraw_release(2)")
		wantResult(t, conn, queue, "first")
		wantResult(t, conn, "select row(queue, priority, resource_keys, expires_after) from pgqueue.task_type where name = 'report'",
			"(first,,{db},01:00:00)")
		execute(t, conn, "select pgqueue.enqueue('hourly')")
		wantResult(t, conn, "select policy -> 'max_backoff' from pgqueue.task_view where name = 'hourly'", "3600000")

		wantResult(t, conn, "select disposition from pgqueue.enqueue('fulfill_order', active_key => 'order:42')", "REUSED")
		wantResult(t, conn, "select l.log from pgqueue.task_view t, pgqueue.list_attempt_logs(t.id) l", `"last line"`)
		wantResult(t, conn, fmt.Sprintf(claim, "old", "codec"), "0")
		wantResult(t, conn, fmt.Sprintf(claim, "with key", "codec"), "1")
		wantResult(t, conn, "select json_agg(v) from pgqueue.check_invariants() v", "null")
	}
}

// Running, woken and blocked tasks keep their slots and places, and continue without maintenance.
func TestHistoryStoredLines(t *testing.T) {
	const firstWithKeyStates = 26
	for _, version := range olderReleases(t) {
		if version < firstWithKeyStates {
			continue
		}
		conn := upgradeWithData(t, version, "testdata/released_lines.sql", "select json_agg(t order by t.id)::text from pgqueue.task_view t")
		execute(t, conn, "select pgqueue.enqueue('t', '17', resource_keys => '{k}', priority => -1)")
		for next := 12; next <= 17; next++ {
			wantResult(t, conn, "select string_agg(c.payload::text, ' ') from pgqueue.lease l, pgqueue.claim(l.id, max_tasks => 10) c", fmt.Sprint(next))
			execute(t, conn, fmt.Sprintf("select pgqueue.complete(id, lease_number) from pgqueue.task_view where payload = '%d'", next-1))
		}
		wantResult(t, conn, "select json_agg(v) from pgqueue.check_invariants() v", "null")
	}
}

// The sweep empties the wait lists that a release has left at keys with free capacity, and keeps those whose limit is reached.
func TestHistoryFreesWaitLists(t *testing.T) {
	const firstWithWaitLists = 38
	for _, version := range olderReleases(t) {
		if version != firstWithWaitLists {
			continue
		}
		conn := upgradeWithData(t, version, "testdata/released_free_keys.sql", "select json_agg(t order by t.id)::text from pgqueue.task_view t")
		execute(t, conn, "select pgqueue.wake_step(max_steps => 1)")
		wantResult(t, conn, "select string_agg(key || ' ' || waiting, ', ' order by key) from pgqueue.list_scopes()", "free 0, idle 196, rate 0")
		wantResult(t, conn, "select json_agg(v) from pgqueue.check_invariants() v", "null")
	}
}
