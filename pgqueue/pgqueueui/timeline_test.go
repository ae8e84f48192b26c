package pgqueueui

import (
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func TestTimeoutsCanBeDeleted(t *testing.T) {
	for _, c := range []struct {
		state    gen.StepState
		deadline time.Duration
		want     string
	}{{gen.StepStateWaiting, time.Hour, ""}, {gen.StepStateWaiting, -time.Hour, "delete-step"}, {gen.StepStateTimedOut, -time.Hour, "delete-step"}} {
		step := pgqueue.StepInfo{Name: "paid", Kind: gen.StepKindSignal, State: c.state, Deadline: new(time.Now().Add(c.deadline))}
		if got := stepEvent(step).Delete; got != c.want {
			t.Errorf("a %s wait with its deadline in %s offers %q, want %q", c.state, c.deadline, got, c.want)
		}
	}
}
