package feature_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func (q costEnv) tryReport(db gen.DB, task gen.ClaimedTask, usage string) error {
	return gen.ReportUsage(q.t.Context(), db, gen.ReportUsageParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Usage: []byte(usage), Namespace: &q.NS})
}

// report reports the total twice, and checks how much of the rate is then used.
func (q costEnv) report(task gen.ClaimedTask, total int, used int64) {
	q.t.Helper()
	for range 2 {
		NoError(q.t, q.tryReport(q.Pool, task, fmt.Sprintf(`{"llm": %d}`, total)))
		q.wantUsed(used)
	}
}

func TestS20_ReportUsage(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	costCases(t, map[string]func(*testing.T, costEnv){
		"a refund lets the next task start": func(t *testing.T, q costEnv) {
			first, next := q.add("a", 800), q.add("a", 800)
			task := q.starts("a", first)[0]
			q.report(task, 200, 200)
			q.Complete(t, q.Pool, task)
			q.starts("a", next)
			if rows := Value[int](t, q.Pool, "select count(*) from pgqueue.resource_charge where namespace = $1::text", q.NS); rows != 1 {
				t.Errorf("%d charges are stored for one running task", rows)
			}
		},
		"an excess counts from its report": func(_ *testing.T, q costEnv) {
			task := q.starts("a", q.add("a", 400))[0]
			q.after(30 * time.Second)
			q.report(task, 1500, 1500)
			next := q.add("a", 1)
			q.after(31 * time.Second)
			q.starts("a")
			q.report(task, 1300, 900)
			q.after(0)
			q.starts("a", next)
			q.report(task, 0, 1) // the first 400 have left the window, and are not refunded again
		},
		"only what was charged is refunded": func(_ *testing.T, q costEnv) {
			q.do("declare_scope", "'llm'")
			early := q.starts("a", q.add("a", 400))[0]
			q.do("declare_scope", "'llm', 1000, 1000, '1 minute'")
			late := q.starts("a", q.add("a", 500))[0]
			q.report(early, 0, 500)
			q.rate("llm", 1000, time.Hour)
			q.report(late, 100, 100)
		},
		"the default cost, and totals beyond 32 bits": func(t *testing.T, q costEnv) {
			tasks := q.starts("default", q.Keyed(t, "llm"))
			q.report(tasks[0], 0, 0)
			for i, task := range append(tasks, q.starts("a", q.add("a", 0), q.add("a", 0))...) {
				q.report(task, 1e9, int64(i+1)*1e9)
			}
		},
		"each attempt reports its own": func(t *testing.T, q costEnv) {
			id := q.add("a", 400)
			old := q.starts("a", id)[0]
			q.report(old, 100, 100)
			q.Fail(t, q.Pool, old, gen.TaskStatusReady)
			WantError(t, q.tryReport(q.Pool, old, `{"llm": 0}`), "PQ011")
			q.after(10 * time.Second)
			task := q.starts("a", id)[0]
			WantError(t, q.tryReport(q.Pool, old, `{"llm": 0}`), "PQ011")
			for _, usage := range []string{`null`, `5`, `{"llm": -1}`, `{"llm": 1.5}`, `{"llm": "1"}`, `{"llm": 1, "other": 1}`} {
				WantError(t, q.tryReport(q.Pool, task, usage), "22023")
			}
			q.wantUsed(500)
			q.report(task, 50, 150)
		},
		"an open report blocks no claim, and a guard no report": func(t *testing.T, q costEnv) {
			task := q.starts("a", q.add("a", 400))[0]
			guard, open := q.OpenTransaction(t, "read committed"), q.OpenTransaction(t, "read committed")
			NoError(t, gen.Guard(t.Context(), guard, gen.GuardParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Namespace: &q.NS}))
			NoError(t, q.tryReport(open, task, `{"llm": 1000}`))
			next := q.add("a", 400)
			q.starts("a")
			Exec(t, open, "rollback")
			Exec(t, guard, "rollback")
			q.after(0)
			q.starts("a", next)
		},
		"a claim with an older snapshot does not miss a report": func(t *testing.T, q costEnv) {
			NotOnCitus(t, "snapshots do not span nodes")
			var task gen.ClaimedTask
			for range 10 { // moves the key's state to resource_state
				task = q.starts("a", q.add("a", 0))[0]
			}
			q.add("a", 400)
			q.clock.Forward(t, time.Second)
			old := q.OpenTransaction(t, "repeatable read")
			Exec(t, old, "select 1")
			q.report(task, 1000, 1000)
			q.clock.Forward(t, time.Second)
			_, err := old.Exec(t.Context(), "select pgqueue.claim($1::uuid, '{a}', namespace => $2::text)", q.lease, q.NS)
			WantError(t, err, "40001")
			Exec(t, old, "rollback")
		},
	})
}
