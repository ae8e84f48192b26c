package lifecycle_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// M6: rows that maintenance fails to write do not block the cleanup of later rows, even if the failing rows fill several batches. Once they
// can be written again, maintenance processes them too.
func TestM6_BadBatches(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the test adds a trigger")
	t.Parallel()
	e, clock := NewClockEnv(t)
	clock.Run(t)
	Exec(t, e.Pool, `create function pgqueue_test.reject() returns trigger language plpgsql as $$ begin raise exception 'bad row'; end $$`)
	const (
		finish  = "perform pgqueue.discard((pgqueue.enqueue(name, namespace => ns)).task_id, ns);"
		archive = finish + "perform pgqueue._archive_step(ns, 'infinity', 10);"
		keep    = "perform pgqueue.set_retention('100 years', '100 years', namespace => ns);"
	)
	// Each setup runs once per value of the variable name: bad1, bad2 and so on, and then good1 to good3. label is a SQL expression that
	// yields that name for a row of table. pending is a SQL condition for the rows that maintenance has not processed yet.
	for job, c := range map[string]struct {
		setup, table, label, pending string
		bad, maxTasks                int // number of bad rows (default 5) and maintain's max_tasks (default 2)
	}{
		"archiving": {setup: keep + finish, table: "task_live", label: "old.name"},
		"tasks without a lease": {
			setup: keep + finish + "update pgqueue.task_live t set lease_id = null where t.namespace = ns;", table: "task_live", label: "old.name",
		},
		"pruning": {
			setup: `perform pgqueue.discard((pgqueue.enqueue('t', to_jsonb(name), namespace => ns)).task_id, ns);
				perform pgqueue._archive_step(ns, 'infinity', 10);`,
			table: "task_history", label: "old.payload #>> '{}'",
		},
		"tasks kept for a group": {
			// Make up a group ID by changing the version digit of the task's ID, so that the groups sort in the same order as their tasks.
			// The unchanged ID would not work: kept_for = id means that the task halts a sequence.
			setup: keep + archive + `update pgqueue.task_history t set kept_for = overlay(t.id::text placing '0' from 15)::uuid
				where t.namespace = ns;`,
			table: "task_history", label: "old.name", pending: "kept_for is not null",
		},
		"counting": {
			setup: `perform pgqueue._log_tallies(ns, array[row('default', name, 'FAILED', 0, null, null, null, null)::pgqueue._tally]);
				` + keep + finish,
			table: "count_log", label: "(old.tallies[1]).name",
		},
		"statistics": {setup: archive, table: "statistic", label: "old.name"},
		"totals": {
			setup: archive + "perform pgqueue.prune('0', '0', namespace => ns), pgqueue._archive_step(ns, 'infinity', 10);",
			table: "task_count", label: "old.name",
		},
		"windows": {
			setup: "perform pgqueue.enqueue(name, window_key => 'k', window_length => '1 minute', namespace => ns);",
			table: "unique_window", label: "old.task_name",
		},
		"active keys": {
			setup: `insert into pgqueue.unique_lock (namespace, key, task_id)
				values (ns, gen_random_uuid(), (case when name like 'bad%' then 'bad' else '000' end || repeat('0', 29))::uuid);`,
			table: "unique_lock", label: "old.task_id::text", maxTasks: 100,
		},
		"resource keys": {
			setup: `perform pgqueue.enqueue('t', resource_keys => array[name], namespace => ns);
				perform pgqueue.complete(id, lease_number, namespace => ns) from pgqueue.claim(lease, namespace => ns);`,
			table: "resource_key", label: "old.key",
		},
		"rotations": {
			setup: `perform pgqueue.enqueue('t', queue => name, fairness_key => 'k', namespace => ns);
				perform pgqueue.claim(lease, array[name], namespace => ns);`,
			table: "rotation", label: "old.queue",
		},
		"closed leases": {
			setup: `lease := pgqueue.open_lease(name, namespace => ns); perform pgqueue.enqueue('t', namespace => ns);
				perform pgqueue.complete(id, lease_number, namespace => ns) from pgqueue.claim(lease, namespace => ns);
				perform pgqueue.close_lease(lease, namespace => ns);`,
			table: "lease", label: "old.worker", pending: "worker <> 'w'",
		},
		"expired leases": {setup: "perform pgqueue.open_lease(name, namespace => ns);", table: "lease", label: "old.worker", pending: "closed_at is null"},
		"signals": {
			setup: "perform pgqueue.send_signal('s', task_id => (pgqueue.enqueue(name, namespace => ns)).task_id, namespace => ns);",
			table: "task_live", label: "old.name", pending: "generation is null", bad: 500,
		},
	} {
		t.Run(job, func(t *testing.T) {
			e := e.NewNamespace()
			bad := cmp.Or(c.bad, 5)
			for _, rows := range []string{fmt.Sprintf("'bad' || generate_series(1, %d)", bad), "'good' || generate_series(1, 3)"} {
				Exec(t, e.Pool, `do $$ #variable_conflict use_variable
					declare ns text := '`+e.NS+`'; lease uuid := pgqueue.open_lease('w', namespace => ns); name text;
					begin for name in select `+rows+` loop `+c.setup+` end loop; end $$`)
				clock.Forward(t, 2*time.Minute)
			}
			Exec(t, e.Pool, `create trigger reject before update or delete on pgqueue.`+c.table+`
				for each row when (`+c.label+` like 'bad%') execute function pgqueue_test.reject()`)
			dropTrigger := func() { Exec(t, e.Pool, "drop trigger if exists reject on pgqueue."+c.table) }
			defer dropTrigger()
			clock.Forward(t, 400*24*time.Hour)
			pending := func(label string) int {
				t.Helper()
				return Value[int](t, e.Pool, "select count(*) from pgqueue."+c.table+" old where namespace = $1::text and "+
					cmp.Or(c.pending, "true")+" and "+c.label+" "+label, e.NS)
			}
			maintainUntil := func(label string) {
				t.Helper()
				if pending(label) == 0 {
					t.Fatalf("no row is %s", label)
				}
				for steps := 0; pending(label) > 0; steps++ {
					if steps == 50 {
						t.Fatalf("%d rows are left that are %s", pending(label), label)
					}
					Exec(t, e.Pool, "select pgqueue.maintain(max_tasks => $1, namespace => $2)", cmp.Or(c.maxTasks, 2), e.NS)
				}
			}
			before := pending("like 'bad%'")
			maintainUntil("not like 'bad%'")
			if after := pending("like 'bad%'"); after != before {
				t.Errorf("%d of %d bad rows are left", after, before)
			}
			dropTrigger()
			maintainUntil("like 'bad%'")
		})
	}
}

// If a maintenance session stalls while it has locked a job, another session does that job as a substitute (see _lock_job). diagnose must
// then report the stalled session, but not the blocked tasks that the substitute is about to wake.
func TestDiagnoseDetectsSubstituteMaintenance(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := NewClockEnv(t)
	clock.Stop(t, Noon)
	Exec(t, e.Pool, "select pgqueue.wake_step($1)", e.NS)
	ids := e.Graph(t, nil, []int{1})
	e.Complete(t, e.Session(t, RepeatableRead), e.WantDue(t, ids[0])[0])
	clock.Forward(t, time.Second)
	stalled := e.Session(t, ReadCommitted)
	Exec(t, stalled, "begin")
	Exec(t, stalled, "select pgqueue.wake_step($1)", e.NS)
	e.BlockOnResourceKey(t, 1, "k")
	clock.Forward(t, 6*time.Minute)
	Exec(t, e.Pool, "select pgqueue.wake_step($1)", e.NS)
	Exec(t, e.Pool, "delete from pgqueue.task where status = 'RUNNING'") // frees the resource key, too late for the wake_step above
	if said := e.StuckFindings(t); !strings.Contains(said, "a stalled maintenance session has not released it") {
		t.Errorf("diagnose says %q", said)
	}
	const keys = "select count(*) from pgqueue.diagnose(namespace => $1) where check_name = 'resource_keys' and severity <> 'OK'"
	if Value[int](t, e.Pool, keys, e.NS) != 0 {
		t.Error("diagnose reports a resource key that the substitute is about to wake")
	}
	CheckInvariants(t, e.Pool)
}

func TestMetricsCountWorkersNotLeases(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	Exec(t, e.Pool, "select pgqueue.enqueue('t', namespace => $1)", e.NS)
	for _, details := range []string{`{"pgqueue_instance": "a"}`, `{"pgqueue_instance": "a"}`, `{"pgqueue_instance": "b"}`, `{}`, `{}`} {
		Exec(t, e.Pool, "select pgqueue.open_lease('w', '1 hour', details => $1::text::jsonb, namespace => $2)", details, e.NS)
	}
	counted := Value[int](t, e.Pool, "select workers from pgqueue.metrics where namespace = $1::text", e.NS)
	if listed := Value[int](t, e.Pool, "select count(*) from pgqueue.list_workers($1)", e.NS); counted != 4 || listed != 4 {
		t.Errorf("metrics has %d workers and list_workers %d, want 4", counted, listed)
	}
}
