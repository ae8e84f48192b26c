package enqueue_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

func TestD21_MaxBackoffDefaultsToTheBackoff(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	Exec(t, e.Pool, `select pgqueue.declare_task('daily', backoff => '1 day', namespace => $1),
		pgqueue.declare_task('capped', backoff => '1 day', max_backoff => '1 hour', namespace => $1)`, e.NS)
	for call, hours := range map[string]float64{
		"enqueue('t', backoff => '1 day'":                           24,
		"enqueue('t', backoff => '1 day', max_backoff => '1 hour'":  1,
		"enqueue('t', backoff => '1 day', max_backoff => '2 hours'": 2,
		"enqueue('daily'":                                           24,
		"enqueue('daily', max_backoff => '1 hour'":                  1,
		"enqueue('capped'":                                          1,
		"enqueue('capped', backoff => '2 days'":                     1,
		`enqueue_many('[{"task_name": "t", "backoff": "6 hours"}]'`: 6,
	} {
		if Value[bool](t, e.Pool, "select error_detail is not null from pgqueue."+call+", namespace => $1)", e.NS) {
			t.Errorf("%s) has a warning", call)
		}
		got := Value[float64](t, e.Pool, `select extract(epoch from f.run_after - c.claimed_at)::float8 / 3600
			from pgqueue.claim(pgqueue.open_lease('w', namespace => $1), namespace => $1) c,
				pgqueue.fail(c.id, c.lease_number, 'declined', namespace => $1) f`, e.NS)
		if got < 0.89*hours || got > 1.12*hours {
			t.Errorf("%s): the first retry is due after %.1f hours, want %.0f with jitter", call, got, hours)
		}
	}
}
