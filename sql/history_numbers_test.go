package sql

import (
	"strings"
	"testing"
)

// Schema 46 kept the trailing zeros of a number in most kinds of keys. The 10,000 other tasks put the last one in a second batch.
const keysWithZeros = `
	select pgqueue.declare_task('active', active_key_selector => '$.id');
	select pgqueue.declare_task('window', window_key_selector => '$.id', window_length => '1 day');
	select pgqueue.declare_task('event', sequence_key => 's:{$.id}', fairness_key => 'f:{$.id}', resource_keys => '{"r:{$.id}"}',
		resource_costs => '{"r:3.0": 2}');
	select pgqueue.declare_task('event', sequence_key => 's:{$.id}', namespace => 'other');
	select pgqueue.declare_task('event', sequence_key => 's:{$.id}', namespace => 'unaffected');
	select pgqueue.declare_scope('r:4.0', 2), pgqueue.declare_scope('literal:1.0', 2), pgqueue.set_fairness_weight('f:5.0', 2),
		pgqueue.pause_tasks(fairness_key => 'f:6.0');
	select pgqueue.enqueue('active', '{"id": 42.0}'), pgqueue.enqueue('window', '{"id": 42.0}');
	select pgqueue.enqueue('event', '{"id": 42.0}', window_key => 'w', window_length => '1 day');
	select pgqueue.enqueue('event', '{"id": "1.10"}'), pgqueue.enqueue('event', '{"id": 40}', namespace => 'unaffected');
	select pgqueue.discard((pgqueue.enqueue('event', '{"id": 7.0}')).task_id);
	select count(pgqueue.enqueue('filler', namespace => 'other')) from generate_series(1, 10000);
	select pgqueue.enqueue('event', '{"id": 8.50}', namespace => 'other')`

// The keys that schema 46 has stored with trailing zeros either keep matching, or the upgrade names them.
func TestHistoryKeysWithTrailingZeros(t *testing.T) {
	const version = 46
	olderReleases(t)
	old, current := build(t, checkout(t, version), "./cmd/pgqueue"), build(t, "..", "./cmd/pgqueue")
	for _, method := range []string{"migrate", "psql", "tern", "python"} {
		t.Run(method, func(t *testing.T) {
			s := newDatabase(t)
			s.installRelease(t, old, version, method)
			conn := s.connect(t)
			execute(t, conn, keysWithZeros)
			output := s.upgradeRelease(t, current, version, method)
			for _, want := range []string{
				`"default", tasks or settings have the keys ["f:42.0", "f:5.0", "f:6.0", "r:3.0", "r:4.0", "r:42.0", "s:42.0"].`,
				`"other", tasks or settings have the keys ["s:8.50"].`,
			} {
				if strings.Count(output, want) != 1 || strings.Contains(output, "unaffected") {
					t.Errorf("the upgrade said:\n%s\nwant: %s", output, want)
				}
			}

			for _, item := range []string{`"active"`, `"window"`, `"event", "window_key": "w", "window_length": "1 day"`} {
				item = `{"payload": {"id": 42.0}, "task_name": ` + item + `}`
				for _, items := range []string{item, item + ", " + item} {
					wantResult(t, conn, "select string_agg(distinct disposition::text, ' ') from pgqueue.enqueue_many('["+items+"]')", "REUSED")
				}
			}
			wantResult(t, conn, `select disposition from pgqueue.enqueue('active', '{"id": 42.0}')`, "REUSED")
			wantResult(t, conn, `select disposition from pgqueue.enqueue('window', '{"id": 42.0}')`, "REUSED")
			wantResult(t, conn, "select disposition from pgqueue.send_signal('go', task_name => 'active', active_key => '42.0')", "SENT")

			// A corrected copy takes its keys from the new payload.
			execute(t, conn, `select pgqueue.copy_task(id, '{"id": 43}') from pgqueue.task where sequence_key = 's:42.0'`)
			wantResult(t, conn, `select concat_ws(' ', sequence_key, fairness_key, resource_keys) from pgqueue.task where payload = '{"id": 43}'`,
				"s:43 f:43 {r:43}")

			// Once the old holder has ended, both spellings share a key. Its retry meets the new holder.
			execute(t, conn, "select pgqueue.discard(id) from pgqueue.task where name = 'active'")
			wantResult(t, conn, `select disposition from pgqueue.enqueue('active', '{"id": 42.0}')`, "CREATED")
			wantResult(t, conn, `select disposition from pgqueue.enqueue('active', '{"id": 42}')`, "REUSED")
			wantResult(t, conn, "select (pgqueue.retry(id)).holds_key::text from pgqueue.task where active_key = '42.0'", "false")
			wantResult(t, conn, "select count(*) from pgqueue.check_invariants()", "0")
		})
	}
}
