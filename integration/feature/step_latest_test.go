package feature_test

import (
	"fmt"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

const (
	failForGood = "select pgqueue.fail(@, 'boom', discard => true, namespace => $1)"
	failOnce    = "select pgqueue.fail(@, 'boom', retry_after => '0', namespace => $1)"
	snoozeTask  = "select pgqueue.snooze(@, '1 hour', $1)"
)

// pendingOrder returns a StepEnv whose task has the payload 1, and has not started.
func pendingOrder(t *testing.T, e *Env) *StepEnv {
	t.Helper()
	s := &StepEnv{Env: e.NewNamespace(), T: t}
	s.LeaseID, s.Claimed.ID = s.Lease(t, WaitTimeout), s.Create(t, s.Latest("k", "1"))
	return s
}

// startHolder claims the task that holds the key.
func startHolder(s *StepEnv) {
	s.T.Helper()
	s.Claimed.ID = s.KeyHolder(s.T)
	s.Resume()
}

func TestE3_E5_SignalSurvivesAnEqualPayload(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	nothing := func(*StepEnv) {}
	run := func(statement string) func(*StepEnv) { return func(s *StepEnv) { s.Must(s.Pool, statement) } }
	states := map[string]struct{ before, after func(*StepEnv) }{
		"pending": {nothing, nothing},
		"suspended": {func(s *StepEnv) {
			s.Resume()
			s.AwaitPaid(s.Pool, gen.StepStateWaiting)
			s.Suspend(s.Pool)
		}, nothing},
		"running, then suspended": {(*StepEnv).Resume, run(snoozeTask)},
		"running, then retried":   {(*StepEnv).Resume, run(failOnce)},
		"running, then discarded": {(*StepEnv).Resume, run(failForGood)},
		"running, and received": {(*StepEnv).Resume, func(s *StepEnv) {
			s.AwaitPaid(s.Pool, gen.StepStateDone)
			s.Suspend(s.Pool)
		}},
	}
	for name, state := range states {
		for payload, want := range map[string]gen.StepState{"1": gen.StepStateDone, "2": gen.StepStateWaiting} {
			for _, batch := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, payload %s, batch %t", name, payload, batch), func(t *testing.T) {
					s := pendingOrder(t, e)
					state.before(s)
					sendPaid(s, s.Pool, "SENT")
					for range 2 {
						if r := s.Latest("k", payload); batch {
							s.EnqueueMany(t, s.Pool, []BatchItem{{Request: r}, {Request: r}})
						} else {
							s.Enqueue(t, r)
						}
					}
					state.after(s)
					startHolder(s)
					s.AwaitPaid(s.Pool, want)
				})
			}
		}
	}
}

func TestE3_E5_SignalsBesideLatest(t *testing.T) {
	t.Parallel()
	e := NewEnv(t, RealClock)
	for name, test := range map[string]func(t *testing.T, s *StepEnv){
		"uncommitted during a replacement": func(t *testing.T, s *StepEnv) {
			sender := s.Session(t, ReadCommitted)
			Exec(t, sender, "begin")
			sendPaid(s, sender, "SENT")
			WantReplaced(t, s.Enqueue(t, s.Latest("k", "1")), s.Claimed.ID)
			Exec(t, sender, "commit")
			s.Resume()
			s.AwaitPaid(s.Pool, gen.StepStateDone)
		},
		"uncommitted until the follower is suspended": func(t *testing.T, s *StepEnv) {
			s.Resume()
			sender := s.Session(t, ReadCommitted)
			Exec(t, sender, "begin")
			sendPaid(s, sender, "SENT")
			s.Create(t, s.Latest("k", "1"))
			s.Suspend(s.Pool)
			startHolder(s)
			s.AwaitPaid(s.Pool, gen.StepStateWaiting)
			s.Suspend(s.Pool)
			Exec(t, sender, "commit")
			sweepSteps(s)
			sweepSteps(s)
			s.Resume()
			s.AwaitPaid(s.Pool, gen.StepStateDone)
		},
		"a second sender blocks no outcome, and rolls back": func(t *testing.T, s *StepEnv) {
			s.Resume()
			sendPaid(s, s.Pool, "SENT")
			s.Create(t, s.Latest("k", "1"))
			sender := s.Session(t, ReadCommitted)
			Exec(t, sender, "begin")
			sendPaid(s, sender, "SENT")
			s.Must(s.Pool, failForGood)
			wantNotDue(s)
			Exec(t, sender, "rollback")
			s.Wake(t)
			startHolder(s)
			s.AwaitPaid(s.Pool, gen.StepStateDone)
		},
		"a success uses the signal up": func(t *testing.T, s *StepEnv) {
			s.Resume()
			sendPaid(s, s.Pool, "SENT")
			s.Create(t, s.Latest("k", "1"))
			s.Complete(t, s.Pool, s.Claimed)
			startHolder(s)
			s.AwaitPaid(s.Pool, gen.StepStateWaiting)
		},
		"a cancelled task passes on nothing": func(t *testing.T, s *StepEnv) {
			s.Resume()
			sendPaid(s, s.Pool, "SENT")
			s.Cancel(t, s.Claimed.ID)
			s.Create(t, s.Latest("k", "1"))
			s.Suspend(s.Pool)
			startHolder(s)
			s.AwaitPaid(s.Pool, gen.StepStateWaiting)
		},
		"a task that is undone passes on nothing": func(t *testing.T, s *StepEnv) {
			s.Declare(t, gen.DeclareTaskParams{TaskName: "refund", Queue: new("refunds")})
			s.Declare(t, gen.DeclareTaskParams{TaskName: "send", OnFailure: new("refund")})
			s.Resume()
			sendPaid(s, s.Pool, "SENT")
			s.Create(t, s.Latest("k", "1"))
			s.Must(s.Pool, failForGood)
			startHolder(s)
			s.AwaitPaid(s.Pool, gen.StepStateWaiting)
		},
		"a retried task gets nothing from a cancelled one": func(t *testing.T, s *StepEnv) {
			retried := s.Claimed.ID
			s.Resume()
			s.Must(s.Pool, failForGood)
			s.Create(t, s.Latest("k", "1"))
			startHolder(s)
			sendPaid(s, s.Pool, "SENT")
			s.Cancel(t, s.Claimed.ID)
			s.Retry(t, s.Pool, retried)
			s.Must(s.Pool, failForGood)
			startHolder(s)
			s.AwaitPaid(s.Pool, gen.StepStateWaiting)
		},
		"a timeout does not stay": func(t *testing.T, s *StepEnv) {
			s.Resume()
			s.Must(s.Pool, "select pgqueue.await_signal(@, 'paid', '0', $1)")
			sendPaid(s, s.Pool, "TOO_LATE")
			s.Must(s.Pool, failOnce)
			WantReplaced(t, s.Enqueue(t, s.Latest("k", "1")), s.Claimed.ID)
			sendPaid(s, s.Pool, "SENT")
		},
		"it outlasts the archive, but not starting over": func(t *testing.T, s *StepEnv) {
			sendPaid(s, s.Pool, "SENT")
			WantReplaced(t, s.Enqueue(t, s.Latest("k", "1")), s.Claimed.ID)
			sendPaid(s, s.Pool, "DUPLICATE")
			s.Resume()
			s.Must(s.Pool, failForGood+", pgqueue._archive_step($1, 'infinity', 10)")
			s.WantSteps(`paid UNREAD "SENT"`)
			s.Retry(t, s.Pool, s.Claimed.ID)
			s.Resume()
			s.AwaitPaid(s.Pool, gen.StepStateDone)
			s.Must(s.Pool, failForGood)
			Exec(t, s.Pool, "select pgqueue.retry($2, $1, start_over => true)", s.NS, s.Claimed.ID.String())
			wantNoStepRows(s)
		},
	} {
		t.Run(name, func(t *testing.T) { test(t, pendingOrder(t, e)) })
	}
}
