package integration_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/ops/retry"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// failedChain enqueues three tasks in queue, each depending on the previous one, and returns their IDs. It fails the first task, which
// leaves that one FAILED and the other two DISCARDED.
func (e *env) failedChain(t *testing.T, queue string) []uuid.UUID {
	t.Helper()
	r := pgqueue.Request{TaskName: "step", Queue: queue, MaxAttempts: 1}
	receipts, err := e.client(t).EnqueueGraph(t.Context(), pgqueue.Chain(r, r, r), pgqueue.GraphOptions{})
	noError(t, err)
	e.fail(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), receipts[0].TaskID, queue), gen.TaskStatusFailed)
	return []uuid.UUID{receipts[0].TaskID, receipts[1].TaskID, receipts[2].TaskID}
}

// runningWithUnsealedFollower returns a running task and the ID of its follower, a newer task that was enqueued with Latest under the same
// active key. The follower waits for the running task to end, and also for its own group to be sealed.
func (e *env) runningWithUnsealedFollower(t *testing.T) (running gen.ClaimedTask, follower string) {
	t.Helper()
	running = e.claim(t, e.pool, e.lease(t, time.Hour), e.create(t, e.active("k")))
	receipt, err := e.client(t).OpenGroup(t.Context(), pgqueue.Request{TaskName: "send", ActiveKey: "k", Latest: true})
	noError(t, err)
	return running, receipt.TaskID.String()
}

// wantUnblocked checks that all the tasks are READY, that the first n are not blocked, and that the rest are blocked.
func (e *env) wantUnblocked(t *testing.T, ids []uuid.UUID, n int) {
	t.Helper()
	for i, id := range ids {
		if task := e.task(t, id); task.Status != gen.TaskStatusReady || (task.WaitsFor == nil) != (i < n) {
			t.Errorf("task %d is %s and waits for %s, want the first %d unblocked", i+1, task.Status, show(task.WaitsFor), n)
		}
	}
}

func wantInOutput(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Errorf("the output lacks %q:\n%s", text, output)
		}
	}
}

func cliRetryGraph(t *testing.T, bin string) {
	slow.Long(t)
	s, e := newCLIEnv(t, bin)
	chain := e.failedChain(t, "bulk")
	wantInOutput(t, s.run(t, "", "retry", "--status", "FAILED,DISCARDED", "--yes"),
		"2 RETRIED: waits for all members of its group to succeed\n1 RETRIED: awaited by 1 task\n")
	e.wantUnblocked(t, chain, 1)

	chain = e.failedChain(t, "ends")
	s.run(t, "", "retry", chain[0].String(), chain[2].String())
	e.wantUnblocked(t, chain, 1)
	s.fails(t, 1, "", "READY", "retry", chain[2].String())

	chain = e.failedChain(t, "ignored")
	s.run(t, "", "retry", "--ignore-members", chain[0].String(), chain[1].String(), chain[2].String())
	e.wantUnblocked(t, chain, 3)

	chain = e.failedChain(t, "last")
	member := "a retry of member " + chain[1].String()
	wantInOutput(t, s.run(t, "", "retry", chain[2].String()), "waits for "+member)
	wantInOutput(t, s.run(t, "", "task", chain[2].String()), "waits for     "+member, "--ignore-members")
	wantInOutput(t, s.run(t, "", "tasks", "--status", "READY"), "waits for "+member)
}

func cliRetrySuperseded(t *testing.T, bin string) {
	s, e := newCLIEnv(t, bin)
	running, follower := e.runningWithUnsealedFollower(t)
	old := running.ID.String()
	wantInOutput(t, s.run(t, "", "task", follower), "the end of older task "+old, "its group to be sealed")
	wantInOutput(t, s.run(t, "", "task", follower, "--json"), `"waits_for_all":["task `+old+`","group `+follower+` open"]`)
	e.fail(t, e.pool, running, gen.TaskStatusDiscarded)
	wantInOutput(t, s.run(t, "", "task", old), "superseded by "+follower)
	s.fails(t, 0, "", "the old payload of 1 superseded task", "retry", old, "--dry-run")
	wantInOutput(t, s.run(t, "", "retry", old), "runs an old payload")
}

func TestUI_RetryGraph(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	site := e.ui(t, pgqueueui.Options{AllowWrite: true})
	for ignore, unblocked := range map[string]int{"false": 1, "true": 3} {
		chain := e.failedChain(t, "chosen "+ignore)
		form := url.Values{"do": {"retry"}, "ignore_members": {ignore}, "id": uuid.UUIDs(chain).Strings()}
		wantInOutput(t, site.send(t, http.MethodPost, "/operate", form, nil).body, "3 done</h1>")
		e.wantUnblocked(t, chain, unblocked)

		chain = e.failedChain(t, "all "+ignore)
		path := site.send(t, http.MethodGet, "/sweeps?do=retry", nil, nil).redirectPath(t)
		page := func() string { return site.get(t, path, http.StatusOK) }
		eventually(t, func() bool { return strings.Contains(page(), "2 tasks will wait for a group") }, page)
		site.send(t, http.MethodPost, path, url.Values{"ignore_members": {ignore}}, nil)
		eventually(t, func() bool { return strings.Contains(page(), "Done: 3 changed") }, page)
		e.wantUnblocked(t, chain, unblocked)
	}
	chain := e.failedChain(t, "last")
	site.get(t, "/operate?do=retry&id="+chain[2].String(), http.StatusOK, `name="ignore_members"`)
	site.get(t, site.postAction(t, "retry", chain[2], nil).redirectPath(t), http.StatusOK, `It waits for <a href="tasks/`+chain[1].String()+`">a retry of member`)
}

func TestUI_Superseded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	site := e.ui(t, pgqueueui.Options{AllowWrite: true})
	running, follower := e.runningWithUnsealedFollower(t)
	old := running.ID.String()
	site.get(t, "/tasks/"+follower, http.StatusOK, "the end of older task "+old, "its group to be sealed")
	e.fail(t, e.pool, running, gen.TaskStatusDiscarded)
	site.get(t, "/tasks/"+old, http.StatusOK, `Superseded by</dt><dd><a href="tasks/`+follower)
	site.get(t, "/operate?do=retry&id="+old, http.StatusOK, "the old payload of 1 task")
}

// Retrying a task also makes its discarded dependents READY again. Such a dependent can run and fail before the bulk retry reaches it, and
// the bulk retry must then not retry it a second time.
func TestBulkRetryGivesOneMoreAttempt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	chain, lease := e.failedChain(t, "default"), e.lease(t, time.Hour)
	plan, err := retry.Prepare(t.Context(), e.client(t), []uuid.UUID{chain[1], chain[0]}, pgqueue.RetryOptions{})
	noError(t, err)
	order := slices.Concat(plan.Rounds...)
	noError(t, errorOf(plan.Do(t.Context(), order[0])))
	e.complete(t, e.pool, e.claim(t, e.pool, lease, chain[0]))
	e.fail(t, e.pool, e.claim(t, e.pool, lease, chain[1]), gen.TaskStatusFailed)
	noError(t, errorOf(plan.Do(t.Context(), order[1])))
	e.wantStatus(t, chain[1], gen.TaskStatusFailed)
}
