package lifecycle_test

import (
	"slices"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// Functions that return lists order them deterministically, even if rows tie on the first sort key. The order is the same whether the
// planner aggregates by hashing or by sorting.
func TestResultsHaveAnOrder(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := NewClockEnv(t)
	clock.Stop(t, Noon)
	Exec(t, e.Pool, `select pgqueue.enqueue(n, queue => 'q', window_key => 'w', window_length => '1 day', resource_keys => '{k}', namespace => $1::text)
		from unnest('{h,c,f,a,g,d,b,e}'::text[]) n`, e.NS)
	Exec(t, e.Pool, "select pgqueue.declare_scope('k', 8, namespace => $1::text)", e.NS)
	Exec(t, e.Pool, "select pgqueue.claim(pgqueue.open_lease('w', namespace => $1::text), '{q}', 8, namespace => $1::text)", e.NS)
	const stale = "array(select gen_random_uuid() from generate_series(1, 20)), array_fill(1, '{20}')"
	for _, hashing := range []string{"on", "off"} {
		conn := e.Session(t, ReadCommitted, pgtest.RuntimeParam("enable_hashagg", hashing))
		for _, query := range []string{
			"select i::text from pgqueue.hand_back(" + stale + ", $1::text) i",
			"select i::text from pgqueue.snooze_many(" + stale + ", array_fill(interval '0', '{20}'), $1::text) i",
			"select w.task_name from pgqueue.list_windows(namespace => $1::text) w",
			"select h ->> 'id' from pgqueue.explain_scope('k', $1::text) s, jsonb_array_elements(s.holders) h",
		} {
			if got := Value[[]string](t, conn, "select array("+query+")", e.NS); len(got) < 8 || !slices.IsSorted(got) {
				t.Errorf("enable_hashagg = %s: %s returned %q", hashing, query, got)
			}
		}
	}
}
