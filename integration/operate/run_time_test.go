package operate_test

import (
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func TestRunTimeLeavesOutWaits(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	repairCases(t, map[string]func(*testing.T, repairEnv){"backoff and suspension": func(t *testing.T, q repairEnv) {
		inBackoff := func(members string) pgqueue.TaskID {
			task := q.WantDue(t, q.One(t, members))[0]
			q.Call(t, "fail", task, "'down', retry_after => '1 minute'")
			return task.ID
		}
		waiting := []pgqueue.TaskID{q.awaiting(t, "paid"), inBackoff(`"payload": 1`), inBackoff(`"payload": 2`)}
		inBackoff(`"expires_after": "2 minutes"`)
		timed := q.WantDue(t, q.One(t, `"payload": 3`))[0]
		q.Clock.Forward(t, 2*time.Second)
		q.DiscardByHandler(t, timed)
		q.Clock.Forward(t, 10*time.Minute)
		q.Wake(t)
		NoError(t, ErrorOf(q.c.DiscardMany(t.Context(), waiting, false)))
		NoError(t, ErrorOf(q.c.Retry(t.Context(), waiting[2])))
		for _, when := range []string{"before", "after"} {
			got := Value[string](t, q.Pool, `select concat_ws(' ', failed_total + discarded_total, timed_total, ran_seconds_total,
					(select max(a.ran_p99) < '3 seconds' from pgqueue.queue_activity(namespace => $1::text) a))
				from pgqueue.list_counters($1::text)`, q.NS)
			if got != "5 1 2 t" {
				t.Errorf("%s archiving, the statistics are %s", when, got)
			}
			q.ArchiveAll(t)
		}
	}})
}
