package feature_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

func completeWith(t testing.TB, e *Env, db gen.DB, task gen.ClaimedTask, result string) {
	t.Helper()
	got, err := gen.Complete(t.Context(), db, gen.CompleteParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Result: json.RawMessage(result), Namespace: &e.NS})
	if err != nil || got != gen.WriteResultOK {
		t.Fatalf("complete: %s, %v", got, err)
	}
}

// wantOutcomes checks that group_results returns the outcomes in want, each formatted as "status:result".
func wantOutcomes(t testing.TB, e *Env, group uuid.UUID, want ...string) {
	t.Helper()
	var got []string
	for _, m := range members(t, e, group) {
		got = append(got, string(m.Status)+":"+string(m.Result))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the members' outcomes are %q, want %q", got, want)
	}
}
