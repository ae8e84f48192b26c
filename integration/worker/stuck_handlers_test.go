package integration_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func (e *env) wantStuck(t *testing.T, thorough bool, causes string) {
	t.Helper()
	got := value[string](t, e.pool, "select coalesce(string_agg(cause, ' '), '') from pgqueue.list_stuck_handlers($1::boolean, $2::text)", thorough, e.ns)
	if got != causes {
		t.Errorf("stuck handlers: %q, want %q", got, causes)
	}
}

func TestL23_L24_StuckHandlersInSQL(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	lease := e.lease(t, time.Minute)
	heartbeat := func(after time.Duration) []uuid.UUID {
		clock.forward(t, after)
		renewal, err := gen.RenewLease(t.Context(), e.pool, gen.RenewLeaseParams{LeaseID: lease, Namespace: &e.ns})
		if err != nil {
			t.Fatal(err)
		}
		return renewal.Cancelled
	}
	timed := e.claim(t, e.pool, lease, e.create(t, request{TaskName: "t", Timeout: ptr(time.Second), Namespace: &e.ns}))
	cancelled := e.claim(t, e.pool, lease, e.create(t, e.active("cancelled")))
	e.claim(t, e.pool, lease, e.create(t, e.active("merely slow")))
	exec(t, e.pool, "select pgqueue.cancel($1::uuid, $2::text)", cancelled.ID.String(), e.ns)
	heartbeat(5 * time.Second)
	e.wantStuck(t, false, "")
	heartbeat(time.Second)
	e.wantStuck(t, false, "timeout")
	heartbeat(time.Minute)
	e.wantStuck(t, false, "cancellation timeout")
	e.fail(t, e.pool, cancelled, gen.TaskStatusDiscarded)

	found := problems(t, e.pool, gen.DiagnoseParams{Namespace: &e.ns})
	if len(found) != 1 || found[0].CheckName != "stuck_handlers" || !strings.Contains(found[0].Description, timed.ID.String()) {
		t.Fatalf("findings: %s", show(found))
	}
	applyRemedy(t, e.session(t, readCommitted), *found[0].Remedy)
	e.wantStuck(t, true, "")
	if got := heartbeat(time.Second); !slices.Equal(got, []uuid.UUID{timed.ID}) {
		t.Errorf("the heartbeat after a forced cancel lists %v", got)
	}
	if got := heartbeat(time.Minute); len(got) != 0 {
		t.Errorf("a later heartbeat lists %v", got)
	}

	e.retry(t, e.pool, timed.ID)
	again := e.claim(t, e.pool, lease, timed.ID)
	wantError(t, gen.Guard(t.Context(), e.pool, gen.GuardParams{TaskID: timed.ID, LeaseNumber: timed.LeaseNumber, Namespace: &e.ns}), "PQ011")
	late, err := gen.Complete(t.Context(), e.pool, gen.CompleteParams{TaskID: timed.ID, LeaseNumber: timed.LeaseNumber, Namespace: &e.ns})
	if err != nil || late != gen.WriteResultLeaseLost {
		t.Errorf("late outcome: %s, %v", late, err)
	}
	e.complete(t, e.pool, again)
	for id, code := range map[uuid.UUID]string{timed.ID: "PQ009", uuid.Nil: "PQ008"} {
		_, err = gen.Cancel(t.Context(), e.pool, gen.CancelParams{TaskID: id, Force: ptr(true), Namespace: &e.ns})
		wantError(t, err, code)
	}
	_, err = gen.ReportStuck(t.Context(), e.pool, gen.ReportStuckParams{LeaseID: lease, TaskIDs: []uuid.UUID{timed.ID}, Namespace: &e.ns})
	wantError(t, err, "22023")
}

func TestL23_SearchIsBounded(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "it counts the pages that the coordinator reads")
	t.Parallel()
	e, clock := newClockEnv(t, pgtest.Private())
	conn, lease := e.session(t, readCommitted), e.lease(t, time.Hour)
	pagesAfter := func(finished int) int {
		exec(t, conn, `insert into pgqueue.task (namespace, id, name, queue, priority, max_attempts, run_after, created_at, status, claimable, payload,
				attempt, lease_number, lease_id, started_at, finished_at)
			select $1::text, gen_random_uuid(), 't', 'default', 0, 1, now(), now(), 'SUCCESSFUL', false, '1', 1, 1, $2::uuid, now(), now()
			from generate_series(1, $3::integer)`, e.ns, lease.String(), finished)
		exec(t, conn, "analyze pgqueue.task, pgqueue.lease")
		query := "select from pgqueue.list_stuck_handlers(namespace => '" + e.ns + "')"
		exec(t, conn, query) // warms the catalog caches, so that catalog reads are not counted below
		var plans []struct {
			Plan struct {
				Hit  int `json:"Shared Hit Blocks"`
				Read int `json:"Shared Read Blocks"`
			}
		}
		if err := json.Unmarshal([]byte(value[string](t, conn, "explain (analyze, buffers, format json) "+query)), &plans); err != nil {
			t.Fatal(err)
		}
		return plans[0].Plan.Hit + plans[0].Plan.Read
	}
	if small, large := pagesAfter(2500), pagesAfter(20000); large > 2*small {
		t.Errorf("%d pages, and %d with nine times as many finished tasks", small, large)
	}
	task := e.claim(t, e.pool, lease, e.create(t, request{TaskName: "t", Timeout: ptr(time.Second), Namespace: &e.ns}))
	clock.forward(t, time.Minute)
	e.wantStuck(t, true, "timeout")
	exec(t, conn, "select pgqueue.report_stuck($1::uuid, array[$2::uuid], array[$3::integer], $4::text)", lease.String(), task.ID.String(), task.LeaseNumber, e.ns)
	e.wantStuck(t, false, "timeout")
}

func cliForceCancel(t *testing.T, bin string) {
	s, e := newCLIEnv(t, bin)
	id := e.create(t, request{TaskName: "t", Timeout: ptr(time.Second), Namespace: &e.ns})
	e.claim(t, e.pool, e.lease(t, time.Hour), id)
	if out := s.run(t, "", "cancel", "--force", id.String()); out != "DISCARDED "+id.String()+"\n" || e.task(t, id).Status != gen.TaskStatusDiscarded {
		t.Errorf("cancel --force prints %q, and the task is %s", out, e.task(t, id).Status)
	}
}
