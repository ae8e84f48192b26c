package lifecycle_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// V1: given a task's ID, producers and workers can read its status and outcome with get_result, from its first attempt until it is pruned.
// get_result never returns the payload.
func TestV1_Result(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	id := e.Add(t, gen.EnqueueParams{Payload: []byte(`"secret"`)})
	asked := map[gen.RoleKind]gen.DB{}
	for _, kind := range []gen.RoleKind{gen.RoleKindProducer, gen.RoleKindWorker} {
		name := e.Role(t, strings.ToLower(string(kind)))
		e.Grant(t, kind, name)
		asked[kind] = e.As(t, name)
	}
	is := func(status gen.TaskStatus, attempt int, worker, failure, result string) {
		t.Helper()
		for kind, db := range asked {
			found, err := gen.GetResult(t.Context(), db, gen.GetResultParams{TaskID: id, Namespace: &e.NS})
			if err != nil || len(found) != 1 {
				t.Fatalf("a %s gets %d rows, %v", kind, len(found), err)
			}
			r := found[0]
			if r.TaskID != id || r.Status != status || r.Attempt != attempt || textOrEmpty(r.Worker) != worker || string(r.Result) != result ||
				textOrEmpty(r.LastErrorType)+" "+textOrEmpty(r.LastError) != failure || (r.FinishedAt != nil) != (status == gen.TaskStatusSuccessful) {
				t.Errorf("a %s gets %s, want %s", kind, Show(r), status)
			}
			if strings.Contains(Show(r), "secret") {
				t.Errorf("a %s sees the payload: %s", kind, Show(r))
			}
		}
	}
	is(gen.TaskStatusReady, 0, "", " ", "")
	lease := e.Lease(t, time.Hour)
	task := e.Claim(t, e.Pool, lease, id)
	is(gen.TaskStatusRunning, 1, "w", " ", "")
	e.Fail(t, e.Pool, task, gen.TaskStatusReady)
	is(gen.TaskStatusReady, 1, "w", "BombError boom", "")
	Exec(t, e.Pool, "select pgqueue.reschedule($1::uuid, delay => '0', namespace => $2::text)", id.String(), e.NS)
	task = e.Claim(t, e.Pool, lease, id)
	Exec(t, e.Pool, "select pgqueue.complete($1::uuid, $2::integer, '42', $3::text)", id.String(), task.LeaseNumber, e.NS)
	Exec(t, e.Pool, "select pgqueue.close_lease($1::uuid, namespace => $2::text)", lease.String(), e.NS)
	is(gen.TaskStatusSuccessful, 2, "w", "BombError boom", "42")

	if r, err := e.Client(t).Result(t.Context(), id); err != nil || string(r.Result) != "42" {
		t.Errorf("the client gets %+v, %v", r, err)
	}
	e.Prune(t, e.Pool)
	for _, gone := range []uuid.UUID{id, uuid.New()} {
		if _, err := e.Client(t).Result(t.Context(), gone); !errors.Is(err, pgqueue.ErrUnknownTask) {
			t.Errorf("a task that is gone: %v", err)
		}
	}
}

func textOrEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}
