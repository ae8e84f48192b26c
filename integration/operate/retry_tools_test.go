package operate_test

import (
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// failedChain enqueues three tasks in queue, each depending on the previous one, and returns their IDs. It fails the first task, which
// leaves that one FAILED and the other two DISCARDED.
func failedChain(t *testing.T, e *Env, queue string) []uuid.UUID {
	t.Helper()
	r := pgqueue.Request{TaskName: "step", Queue: queue, MaxAttempts: 1}
	receipts, err := e.Client(t).EnqueueGraph(t.Context(), pgqueue.Chain(r, r, r), pgqueue.GraphOptions{})
	NoError(t, err)
	e.Fail(t, e.Pool, e.Claim(t, e.Pool, e.Lease(t, time.Hour), receipts[0].TaskID, queue), gen.TaskStatusFailed)
	return []uuid.UUID{receipts[0].TaskID, receipts[1].TaskID, receipts[2].TaskID}
}

// runningWithUnsealedFollower returns a running task and the ID of its follower, a newer task that was enqueued with Latest under the same
// active key. The follower waits for the running task to end, and also for its own group to be sealed.
func runningWithUnsealedFollower(t *testing.T, e *Env) (running gen.ClaimedTask, follower string) {
	t.Helper()
	running = e.Claim(t, e.Pool, e.Lease(t, time.Hour), e.Create(t, e.Active("k")))
	receipt, err := e.Client(t).OpenGroup(t.Context(), pgqueue.Request{TaskName: "send", ActiveKey: "k", Latest: true})
	NoError(t, err)
	return running, receipt.TaskID.String()
}

// wantUnblocked checks that all the tasks are READY, that the first n are not blocked, and that the rest are blocked.
func wantUnblocked(t *testing.T, e *Env, ids []uuid.UUID, n int) {
	t.Helper()
	for i, id := range ids {
		if task := e.Task(t, id); task.Status != gen.TaskStatusReady || (task.WaitsFor == nil) != (i < n) {
			t.Errorf("task %d is %s and waits for %s, want the first %d unblocked", i+1, task.Status, Show(task.WaitsFor), n)
		}
	}
}

func cliRetryGraph(t *testing.T, bin string) {
	slow.Long(t)
	s, e := NewCLIEnv(t, bin)
	chain := failedChain(t, e, "bulk")
	WantInOutput(t, s.Run(t, "", "retry", "--status", "FAILED,DISCARDED", "--yes"),
		"2 RETRIED: waits for all members of its group to succeed\n1 RETRIED: awaited by 1 task\n")
	wantUnblocked(t, e, chain, 1)

	chain = failedChain(t, e, "ends")
	s.Run(t, "", "retry", chain[0].String(), chain[2].String())
	wantUnblocked(t, e, chain, 1)
	s.Fails(t, 1, "", "READY", "retry", chain[2].String())

	chain = failedChain(t, e, "ignored")
	s.Run(t, "", "retry", "--ignore-members", chain[0].String(), chain[1].String(), chain[2].String())
	wantUnblocked(t, e, chain, 3)

	chain = failedChain(t, e, "last")
	member := "a retry of member " + chain[1].String()
	WantInOutput(t, s.Run(t, "", "retry", chain[2].String()), "waits for "+member)
	WantInOutput(t, s.Run(t, "", "task", chain[2].String()), "waits for     "+member, "--ignore-members")
	WantInOutput(t, s.Run(t, "", "tasks", "--status", "READY"), "waits for "+member)
}

func cliRetrySuperseded(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	running, follower := runningWithUnsealedFollower(t, e)
	old := running.ID.String()
	WantInOutput(t, s.Run(t, "", "task", follower), "the end of older task "+old, "its group to be sealed")
	WantInOutput(t, s.Run(t, "", "task", follower, "--json"), `"waits_for_all":["task `+old+`","group `+follower+` open"]`)
	e.Fail(t, e.Pool, running, gen.TaskStatusDiscarded)
	WantInOutput(t, s.Run(t, "", "task", old), "superseded by "+follower)
	s.Fails(t, 0, "", "the old payload of 1 superseded task", "retry", old, "--dry-run")
	WantInOutput(t, s.Run(t, "", "retry", old), "runs an old payload")
}

func TestUI_RetryGraph(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	for ignore, unblocked := range map[string]int{"false": 1, "true": 3} {
		chain := failedChain(t, e, "chosen "+ignore)
		form := url.Values{"do": {"retry"}, "ignore_members": {ignore}, "id": uuid.UUIDs(chain).Strings()}
		WantInOutput(t, site.Send(t, http.MethodPost, "/operate", form, nil).Text, "3 done</h1>")
		wantUnblocked(t, e, chain, unblocked)

		chain = failedChain(t, e, "all "+ignore)
		path := site.Send(t, http.MethodGet, "/sweeps?do=retry&status=FAILED&status=DISCARDED", nil, nil).RedirectPath(t)
		page := func() string { return site.Get(t, path, http.StatusOK) }
		Eventually(t, func() bool { return strings.Contains(page(), "2 tasks will wait for a group") }, page)
		site.Send(t, http.MethodPost, path, url.Values{"ignore_members": {ignore}}, nil)
		Eventually(t, func() bool { return strings.Contains(page(), "Done: 3 changed") }, page)
		wantUnblocked(t, e, chain, unblocked)
	}
	chain := failedChain(t, e, "last")
	site.Get(t, "/operate?do=retry&id="+chain[2].String(), http.StatusOK, `name="ignore_members"`)
	site.Get(t, site.PostAction(t, "retry", chain[2], nil).RedirectPath(t), http.StatusOK, `It waits for <a href="tasks/`+chain[1].String()+`">a retry of member`)
}

func TestUI_Superseded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	running, follower := runningWithUnsealedFollower(t, e)
	old := running.ID.String()
	site.Get(t, "/tasks/"+follower, http.StatusOK, "the end of older task "+old, "its group to be sealed")
	e.Fail(t, e.Pool, running, gen.TaskStatusDiscarded)
	site.Get(t, "/tasks/"+old, http.StatusOK, `Superseded by</dt><dd><a href="tasks/`+follower)
	site.Get(t, "/operate?do=retry&id="+old, http.StatusOK, "the old payload of 1 task")
}

// Retrying a task also makes its discarded dependents READY again. Such a dependent can run and fail before the bulk retry reaches it, and
// the bulk retry must then not retry it a second time.
func TestBulkRetryGivesOneMoreAttempt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	chain, lease := failedChain(t, e, "default"), e.Lease(t, time.Hour)
	applyBulk(t, e, bulk.Retry(pgqueue.RetryOptions{}), []uuid.UUID{chain[1], chain[0]}, sync.OnceFunc(func() {
		e.Complete(t, e.Pool, e.Claim(t, e.Pool, lease, chain[0]))
		e.Fail(t, e.Pool, e.Claim(t, e.Pool, lease, chain[1]), gen.TaskStatusFailed)
	}))
	e.WantStatus(t, chain[1], gen.TaskStatusFailed)
}
