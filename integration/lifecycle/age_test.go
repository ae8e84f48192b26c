package lifecycle_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// M1: maintenance leaves no multixact in the rows that it changes, for the reason given at TestM7_CleanupLeavesNoMultixacts.
func TestM1_NoStepLeavesMultixacts(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "the rows have the transaction IDs of other nodes")
	t.Parallel()
	run := func(arguments string) string {
		return "perform pgqueue.enqueue('t', namespace => ns" + arguments + "); " + RunOneTask
	}
	const archive = "; perform pgqueue.archive_step(ns)"
	for name, c := range map[string]struct{ table, step, setup string }{
		"window":       {"unique_window", "prune_step", "perform pgqueue.enqueue('t', window_key => 'k', window_length => '1 hour', namespace => ns)"},
		"resource key": {"resource_key", "prune_step", run(", resource_keys => '{k}'")},
		"rotation":     {"rotation", "prune_step", run(", fairness_key => 'k'")},
		"lease":        {"lease", "prune_step", run("") + "; perform pgqueue.close_lease(lease, namespace => ns)"},
		"kept member":  {"task_history", "prune_step", run("") + archive + "; update pgqueue.task_history set kept_for = lease"},
		"stale key":    {"unique_lock", "release_stale", "perform pgqueue.enqueue_unique('t', namespace => ns); delete from pgqueue.task"},
		"no lease":     {"task_live", "archive_step", run("") + "; update pgqueue.task set lease_id = null"},
		"expiry":       {"task_live", "wake_step", "perform pgqueue.enqueue('t', expires_after => '1 hour', namespace => ns)"},
	} {
		t.Run(name, func(t *testing.T) {
			e, clock := NewClockEnv(t)
			conn := e.Session(t, ReadCommitted)
			e.RepeatCommitted(t, conn, e.Lease(t, time.Hour), 1, c.setup)
			clock.Stop(t, Noon.AddDate(0, 0, 31))
			observer := e.OpenTransaction(t, RepeatableRead) // still sees the old version of the row
			before := Value[int64](t, observer, "select pg_current_xact_id()::text::bigint % (2 ^ 32)::bigint")
			Exec(t, conn, "select pgqueue."+c.step+"(namespace => $1::text)", e.NS)
			if xmax := Value[int64](t, observer, "select xmax::text::bigint from pgqueue."+c.table); xmax <= before {
				t.Errorf("after %s, the row's xmax is %d, want a transaction ID above %d", c.step, xmax, before)
			}
		})
	}
}

func addWindows(t *testing.T, e *Env, n int) {
	t.Helper()
	Exec(t, e.Pool, `select count(*) from generate_series(1, $2::integer) i,
		pgqueue.enqueue('t', window_key => i::text, window_length => i * interval '1 second', namespace => $1)`, e.NS, n)
}

// M1: more locked windows than fit into a batch do not keep pruning from the others, and are pruned once they are free.
func TestM1_LockedWindows(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	addWindows(t, e, 10)
	clock.Forward(t, time.Hour)
	locker := e.OpenTransaction(t, ReadCommitted)
	Exec(t, locker, "select from pgqueue.unique_window where namespace = $1::text order by expires_at limit 5 for update", e.NS)
	want := func(call string, windows int) {
		t.Helper()
		if n := Value[int](t, e.Pool, "select windows from pgqueue."+call, e.NS); n != windows {
			t.Errorf("%s deleted %d windows, want %d", call, n, windows)
		}
	}
	want("prune(max_tasks => 3, namespace => $1)", 3)
	want("prune_step($1)", 2)
	Exec(t, locker, "rollback")
	clock.Forward(t, 5*time.Second)
	want("prune_step($1)", 5)
}

// M1: prune_step and diagnose do not pass the index entries of rows that were pruned long ago. A snapshot keeps those countable.
func TestM1_PrunedRowsAreSkipped(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the counters are those of one node")
	e, clock := NewClockEnv(t, pgtest.Alone())
	addWindows(t, e, 300)
	e.AddFinishedTasks(t, 300, gen.TaskStatusSuccessful, 8*24*time.Hour)
	e.AddFinishedTasks(t, 1, gen.TaskStatusSuccessful, 7*24*time.Hour-121*time.Minute)
	e.ArchiveAll(t)
	defer e.HoldSnapshot(t)()
	conn := e.Session(t, ReadCommitted)
	for range 2 {
		clock.Forward(t, time.Hour)
		e.PruneStep(t, conn)
	}
	clock.Forward(t, 2*time.Minute)
	var pruned int64
	if reads := EntriesRead(t, conn, "task_history_age_idx unique_window_expiry_idx", func() {
		Exec(t, conn, "select from pgqueue.diagnose(namespace => $1)", e.NS)
		pruned = e.PruneStep(t, conn)
	}); pruned != 1 || reads > 20 {
		t.Errorf("the calls read %d entries and pruned %d tasks, want a few and 1", reads, pruned)
	}
}

// M1: a task that is archived long after newer ones is pruned within five minutes, and by maintain immediately.
func TestM1_TaskBelowThePruneBound(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		after time.Duration
		call  string
	}{"later": {5 * time.Minute, "prune_step"}, "clock set back": {-time.Hour, "prune_step"}, "maintain": {0, "maintain"}} {
		t.Run(name, func(t *testing.T) {
			e, clock := NewClockEnv(t)
			e.AddFinishedTasks(t, 1, gen.TaskStatusSuccessful, time.Hour)
			e.PruneStep(t, e.Pool)
			e.AddFinishedTasks(t, 1, gen.TaskStatusSuccessful, 8*24*time.Hour)
			clock.Stop(t, Noon.Add(c.after))
			if n := Value[int](t, e.Pool, "select tasks from pgqueue."+c.call+"(namespace => $1)", e.NS); n != 1 {
				t.Errorf("pruned %d tasks, want 1", n)
			}
		})
	}
}

// M1: however many resource keys are in use, a pass reaches the unused ones behind them. Maintenance then pauses again.
func TestM1_ManyResourceKeys(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for name, maintain := range map[string]func(*testing.T, *Env){
		"maintain_all": func(t *testing.T, e *Env) { Exec(t, e.Pool, "call pgqueue.maintain_all(namespace => '"+e.NS+"')") },
		"worker": func(t *testing.T, e *Env) {
			runner := uuid.NewString()
			for calls := 0; Value[bool](t, e.Pool, "select next_run = '0' from pgqueue.run_job($2, 'prune', null, $1)", e.NS, runner); calls++ {
				if calls == 5 {
					t.Fatal("the job never pauses")
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			e, clock := NewClockEnv(t)
			add := func(prefix string, n int, used time.Time) {
				Exec(t, e.Pool, `insert into pgqueue.resource_key (namespace, key, fence)
					select $1::text, $2::text || i, $4::bigint from generate_series(1, $3::integer) i`, e.NS, prefix, n, used.UnixMicro())
			}
			add("a:", 11000, Noon)
			for range 2 {
				add("b:", 1500, Noon.Add(-2*time.Hour))
				maintain(t, e)
				if n := Value[int](t, e.Pool, "select count(*) from pgqueue.resource_key where namespace = $1", e.NS); n != 11000 {
					t.Fatalf("%d keys are left, want the 11000 in use", n)
				}
				clock.Forward(t, 31*time.Minute)
			}
		})
	}
}
