package operate_test

import (
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// When diagnose computes the failure rate, it counts successful tasks that have already been deleted. It limits how many older successes it
// counts, so that thousands of them cannot hide a recent outage.
func TestDiagnose_FailureRateCountsDeletedSuccesses(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := NewFairnessEnv(t)
	q.KeepNothing(t, "")
	run := func(n int, outcome string) {
		t.Helper()
		q.Load(t, "-", n, `"max_attempts": 1`)
		Exec(t, q.Pool, "select pgqueue."+outcome+", namespace => $1) from pgqueue.claim($2, max_tasks => $3, namespace => $1)", q.NS, q.Worker.String(), n)
	}
	const succeed, fail = "complete_many(array_agg(id), array_agg(lease_number)", "fail_many(array_agg(id), array_agg(lease_number), array_agg('boom'::text)"
	want := func(words string) {
		t.Helper()
		for range 2 { // check twice, because maintain moves the counts of deleted tasks from pgqueue.count_log to pgqueue.statistic
			var got string
			for _, f := range Problems(t, q.Pool, gen.DiagnoseParams{Namespace: &q.NS}) {
				if f.CheckName == "failures" {
					got = f.Description
				}
			}
			if (got == "") != (words == "") || !strings.Contains(got, words) {
				t.Errorf("diagnose says %q, want %q", got, words)
			}
			Exec(t, q.Pool, "select pgqueue.maintain(namespace => $1)", q.NS)
		}
	}
	run(45, succeed)
	q.Clock.Forward(t, 2*time.Minute)
	run(5, fail)
	want("5 of the last 50 tasks")
	run(1, succeed)
	want("")

	q.Clock.Forward(t, 2*time.Hour)
	run(4000, succeed)
	q.Clock.Forward(t, 2*time.Minute)
	run(250, fail)
	want("250 of the last 2000 tasks")
}
