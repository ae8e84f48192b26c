package integration_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// stepEnv is a running task with the active key "k", in a namespace of its own.
type stepEnv struct {
	*env

	t       *testing.T
	leaseID uuid.UUID
	claimed gen.ClaimedTask
}

func (e *env) newStepEnv(t *testing.T) *stepEnv {
	t.Helper()
	s := &stepEnv{env: e.newNamespace(), t: t}
	s.leaseID, s.claimed.ID = s.lease(t, 100*time.Hour), s.create(t, s.active("k"))
	s.resume()
	return s
}

func (s *stepEnv) resume() {
	s.t.Helper()
	s.claimed = s.claim(s.t, s.pool, s.leaseID, s.claimed.ID)
}

func (s *stepEnv) wantNotDue() {
	s.t.Helper()
	if n := value[int](s.t, s.pool, "select count(*) from pgqueue.claim($2, namespace => $1)", s.ns, s.leaseID.String()); n != 0 {
		s.t.Fatal("the task is due")
	}
}

// sql runs a statement in which @ stands for the task's ID and lease number, and $1 for its namespace.
func (s *stepEnv) sql(db gen.DB, statement string) error {
	_, err := db.Exec(s.t.Context(), strings.ReplaceAll(statement, "@", fmt.Sprintf("'%s', %d", s.claimed.ID, s.claimed.LeaseNumber)), s.ns)
	return err
}

func (s *stepEnv) must(db gen.DB, statement string) {
	s.t.Helper()
	if err := s.sql(db, statement); err != nil {
		s.t.Fatalf("%s: %v", statement, err)
	}
}

func (s *stepEnv) suspend(db gen.DB) {
	s.t.Helper()
	s.must(db, "select pgqueue.snooze(@, '1 hour', $1)")
}

func (s *stepEnv) sweepSteps() {
	s.t.Helper()
	s.must(s.pool, "select pgqueue.wake_step($1, 1)")
}

func (s *stepEnv) awaitPaid(db gen.DB, want gen.StepState) {
	s.t.Helper()
	got, err := gen.AwaitSignal(s.t.Context(), db, gen.AwaitSignalParams{
		TaskID: s.claimed.ID, LeaseNumber: s.claimed.LeaseNumber, Name: "paid", Timeout: time.Hour, Namespace: &s.ns,
	})
	if err != nil || got.State != want || (string(got.Value) == `"SENT"`) != (want == gen.StepStateDone) {
		s.t.Fatalf("await_signal: %s, %v; want %s", show(got), err, want)
	}
}

// sendPaid sends the signal "paid" and checks that its disposition is want. It also uses want as the signal's value. That lets awaitPaid
// verify that the task received the signal whose disposition was SENT, and not a duplicate.
func (s *stepEnv) sendPaid(db gen.DB, want gen.SignalDisposition) {
	s.t.Helper()
	got, err := gen.SendSignal(s.t.Context(), db, gen.SendSignalParams{
		Name: "paid", Value: json.RawMessage(show(want)), TaskName: ptr("send"), ActiveKey: ptr("k"), Namespace: &s.ns,
	})
	if err != nil || got.Disposition != want {
		s.t.Fatalf("send_signal: %s, %v; want %s", show(got), err, want)
	}
}

func (s *stepEnv) checkpoint() gen.TaskCheckpoint {
	s.t.Helper()
	got, err := gen.GetCheckpoint(s.t.Context(), s.pool, gen.GetCheckpointParams{TaskID: s.claimed.ID, LeaseNumber: s.claimed.LeaseNumber, Namespace: &s.ns})
	if err != nil {
		s.t.Fatal(err)
	}
	return got
}

func (s *stepEnv) wantSteps(want string) {
	s.t.Helper()
	const list = "select coalesce(string_agg(concat_ws(' ', name, state, result), ', '), '') from pgqueue.list_steps($2, $1)"
	if got := value[string](s.t, s.pool, list, s.ns, s.claimed.ID.String()); got != want {
		s.t.Fatalf("steps: %s; want %s", got, want)
	}
}

func (s *stepEnv) wantNoStepRows() {
	s.t.Helper()
	for _, table := range []string{"step", "signal"} {
		if n := value[int](s.t, s.pool, "select count(*) from pgqueue."+table+" where namespace = $1::text", s.ns); n != 0 {
			s.t.Errorf("%d rows are left in %s", n, table)
		}
	}
}
