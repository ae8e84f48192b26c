package feature_test

import (
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// E18: get_checkpoint orders what has ended by its end, and the open waits by their first signal or their deadline.
func TestE18_CheckpointOrdersSteps(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	clock.Stop(t, Noon)
	s := e.NewStepEnv(t)
	const order = `select string_agg(key, ', ' order by (value -> 'position')::integer)
		from pgqueue.get_checkpoint(@, $1) c, jsonb_each(c.steps)`
	for _, call := range []string{
		"sleep(@, 'long', '2 hours', $1)", "sleep(@, 'short', '1 hour', $1)", "await_signal(@, 'paid', '3 hours', $1)",
		"await_any_signal(@, 'decision', '{yes,no}', '4 hours', $1)", "save_step(@, 'reserve', '1', $1)",
	} {
		s.Must(s.Pool, "select pgqueue."+call)
	}
	wantStepQuery(s, order, "reserve, short, long, paid, decision")

	for _, signal := range []string{"no", "paid"} {
		clock.Forward(t, time.Second)
		wantStepQuery(s, "select disposition::text from pgqueue.send_signal('"+signal+"', task_id => #, namespace => $1)", "SENT")
	}
	wantStepQuery(s, order, "reserve, decision, paid, short, long")

	s.Must(s.Pool, "select pgqueue.await_signal(@, 'paid', '3 hours', $1)")
	clock.Forward(t, time.Second)
	s.Must(s.Pool, "select pgqueue.save_step(@, 'ship', '1', $1)")
	wantStepQuery(s, order, "reserve, paid, ship, decision, short, long")
}
