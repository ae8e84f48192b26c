package integration_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// declareRefund declares the task types "order" and "refund". When an order fails, a refund is enqueued in the queue "refunds" as its
// failure task. If discarded is true, discarding an order also enqueues a refund.
func (e *env) declareRefund(t testing.TB, discarded bool) {
	t.Helper()
	e.declare(t, gen.DeclareTaskParams{TaskName: "refund", Queue: ptr("refunds"), MaxAttempts: ptr(2)})
	e.declare(t, gen.DeclareTaskParams{TaskName: "order", MaxAttempts: ptr(1), OnFailure: ptr("refund"), OnFailureDiscarded: &discarded})
}

// chargedOrder returns a running order that has saved the step "charge".
func (e *env) chargedOrder(t testing.TB) gen.ClaimedTask {
	t.Helper()
	id := e.add(t, gen.EnqueueParams{TaskName: "order", Payload: json.RawMessage(`{"id": 42}`), Metadata: json.RawMessage(`"trace"`), FairnessKey: ptr("shop")})
	task := e.claim(t, e.pool, e.lease(t, time.Hour), id, "default")
	exec(t, e.pool, `select pgqueue.save_step($2, 1, 'charge', '"ch_1"', namespace => $1)`, e.ns, id.String())
	return task
}

// failedOrder returns a FAILED order and its READY failure task.
func (e *env) failedOrder(t testing.TB) (order, refund uuid.UUID) {
	t.Helper()
	task := e.chargedOrder(t)
	e.fail(t, e.pool, task, gen.TaskStatusFailed)
	return task.ID, e.failureTask(t, task.ID)
}

func (e *env) failureTask(t testing.TB, id uuid.UUID) uuid.UUID {
	t.Helper()
	links, err := gen.ListFailureLinks(t.Context(), e.pool, gen.ListFailureLinksParams{TaskIDs: []uuid.UUID{id}, Namespace: &e.ns})
	if err != nil || len(links) != 1 || links[0].FailureTaskID == nil {
		t.Fatalf("task %s has no failure task: %s, %v", id, show(links), err)
	}
	return *links[0].FailureTaskID
}

func (e *env) failureOf(t testing.TB, id uuid.UUID) gen.TaskFailure {
	t.Helper()
	found, err := gen.GetFailure(t.Context(), e.pool, gen.GetFailureParams{TaskID: id, Namespace: &e.ns})
	if err != nil || len(found) != 1 {
		t.Fatalf("get_failure: %s, %v", show(found), err)
	}
	return found[0]
}

func (e *env) wantRefunds(t testing.TB, want int) {
	t.Helper()
	if got := value[int](t, e.pool, "select count(*) from pgqueue.task where namespace = $1 and name = 'refund'", e.ns); got != want {
		t.Fatalf("%d failure tasks, want %d", got, want)
	}
}

func (e *env) tryRetry(t testing.TB, db gen.DB, id uuid.UUID, ignoreFailureTask bool) error {
	t.Helper()
	_, err := gen.Retry(t.Context(), db, gen.RetryParams{TaskID: id, IgnoreFailureTask: &ignoreFailureTask, Namespace: &e.ns})
	return err
}

// The tests of H1 to H6 cover failure tasks, which are enqueued when another task fails. They share a database.
func TestH1_H2_H3_H4_H5_H6_FailureTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	scenarios(t, map[string]func(*testing.T, *env){
		"every ending":             failureOnEveryEnding,
		"dependent":                failureOfDependent,
		"superseded":               noFailureTaskWhenSuperseded,
		"outlives the failed task": failureOutlivesTask,
		"old snapshot":             failureAboveReadCommitted,
		"takes no key":             failureTaskTakesNoKey,
		"rejected":                 failureTaskRejected,
		"retry":                    retryWithFailureTask,
		"retry while blocked":      retryWithBlockedFailureTask,
		"retry with a chain":       retryWithFailureChain,
		"retry races":              retryRacesWithFailureTask,
		"late outcome":             lateOutcomeAfterFailureTask,
		"declaration":              failureDeclaration,
		"concurrent loop":          failureLoopByTwoSessions,
		"notifies":                 failureTaskNotifies,
	})
}

func failureOnEveryEnding(t *testing.T, e *env) {
	const (
		cancel = "select pgqueue.cancel(id, ns) from a;"
		expire = `update pgqueue.lease set renewed_at = '2000-01-01', expires_at = '2000-01-02' where namespace = '{ns}';`
	)
	for name, c := range map[string]struct{ sql, status, error string }{
		"fail":      {"select pgqueue.fail(id, 1, 'boom', namespace => ns) from a", "FAILED", "boom"},
		"fail_many": {"select pgqueue.fail_many(array[id], '{1}', '{boom}', namespace => ns) from a", "FAILED", "boom"},
		"large result": {
			"select pgqueue.complete_many(array[id], '{1}', array[to_jsonb(repeat('x', 1100000))], ns) from a", "FAILED", "result",
		},
		"reap_lost":          {expire + "select pgqueue.reap_lost(namespace => ns) from a", "LOST", "expired"},
		"fail with discard":  {"select pgqueue.fail(id, 1, 'boom', discard => true, namespace => ns) from a", "DISCARDED", "boom"},
		"forced cancel":      {"select pgqueue.cancel(id, ns, force => true) from a", "DISCARDED", "cancelled by force"},
		"cancel and snooze":  {cancel + "select pgqueue.snooze(id, 1, '0', ns) from a", "DISCARDED", "cancelled"},
		"cancel and release": {cancel + "select pgqueue.close_lease('{lease}', namespace => ns) from a", "DISCARDED", "cancelled"},
		"cancel and crash":   {cancel + expire + "select pgqueue.reap_lost(namespace => ns) from a", "DISCARDED", "expired"},
		"discard":            {"select pgqueue.snooze(id, 1, '1 hour', ns) from a; select pgqueue.discard(id, ns) from a", "DISCARDED", "discarded"},
	} {
		for _, discarded := range []bool{false, true} {
			e := e.newNamespace()
			e.declareRefund(t, discarded)
			order := e.chargedOrder(t)
			names := strings.NewReplacer("from a", "from (select '"+order.ID.String()+"'::uuid as id, '"+e.ns+"'::text as ns) a",
				"{ns}", e.ns, "{lease}", e.task(t, order.ID).LeaseID.String())
			for statement := range strings.SplitSeq(names.Replace(c.sql), ";") {
				exec(t, e.pool, statement)
			}
			if c.status == "DISCARDED" && !discarded {
				e.wantRefunds(t, 0)
				continue
			}
			if c.status != "DISCARDED" {
				e.discard(t, e.pool, order.ID) // Discarding an order that has already failed must not enqueue a second refund.
			}
			e.wantRefunds(t, 1)
			refund := e.claim(t, e.pool, e.lease(t, time.Hour), e.failureTask(t, order.ID), "refunds")
			f := e.failureOf(t, refund.ID)
			if string(refund.Payload) != `{"id": 42}` || string(refund.Metadata) != `"trace"` || refund.MaxAttempts != 2 || e.fairnessKey(t, refund.ID) != "shop" ||
				f.FailedTaskID != order.ID || string(f.Status) != c.status || !strings.Contains(*f.Error, c.error) || !strings.Contains(string(f.Steps), "ch_1") {
				t.Errorf("%s: the failure task is %s, for %s", name, show(refund), show(f))
			}
		}
	}
}

func failureOfDependent(t *testing.T, e *env) {
	e.declareRefund(t, true)
	ids := e.enqueueItems(t, `[{"task_name": "member"}, {"task_name": "order", "after": [1]}]`)
	e.settle(t, ids[0], gen.TaskStatusFailed)
	first := e.failureTask(t, ids[1])
	if got := *e.failureOf(t, first).Error; got != "member "+ids[0].String()+" did not succeed" {
		t.Errorf("the error is %q", got)
	}
	e.retry(t, e.pool, ids[0])
	e.wantStatus(t, ids[1], gen.TaskStatusReady)
	e.wantStatus(t, first, gen.TaskStatusDiscarded)

	e.settle(t, ids[0], gen.TaskStatusFailed)
	e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), e.failureTask(t, ids[1]), "refunds"))
	e.retry(t, e.pool, ids[0])
	e.settle(t, ids[0], gen.TaskStatusSuccessful)
	e.wake(t)
	e.wantStatus(t, ids[1], gen.TaskStatusDiscarded)
}

func noFailureTaskWhenSuperseded(t *testing.T, e *env) {
	e.declareRefund(t, true)
	r := request{TaskName: "order", ActiveKey: ptr("k"), OnDuplicate: ptr("LATEST"), MaxAttempts: ptr(2), Namespace: &e.ns}
	task := e.claim(t, e.pool, e.lease(t, time.Hour), e.create(t, r))
	e.create(t, r)
	e.fail(t, e.pool, task, gen.TaskStatusDiscarded)
	e.wantRefunds(t, 0)
}

func failureOutlivesTask(t *testing.T, e *env) {
	e.declareRefund(t, false)
	_, refund := e.failedOrder(t)
	before := show(e.failureOf(t, refund))
	if pruned := e.prune(t, e.pool); pruned.Tasks != 1 {
		t.Fatalf("pruned %s, want the order", show(pruned))
	}
	if after := show(e.failureOf(t, refund)); after != before || !strings.Contains(after, "ch_1") || !strings.Contains(after, "BombError") {
		t.Errorf("after pruning, the failure is %s, want %s", after, before)
	}
	e.keepNothing(t, "refund")
	e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), refund, "refunds"))
	if n := value[int](t, e.pool, "select count(*) from pgqueue.failure_record where namespace = $1", e.ns); n != 0 {
		t.Errorf("%d copies outlive their failure task", n)
	}
}

func failureAboveReadCommitted(t *testing.T, e *env) {
	e.declareRefund(t, false)
	order := e.chargedOrder(t)
	e.expireLeases(t)
	reaper := e.openTransaction(t, repeatableRead)
	exec(t, reaper, "select count(*) from pgqueue.task where namespace = $1", e.ns)
	exec(t, e.pool, "select pgqueue.save_step($2, 1, 'ship', namespace => $1)", e.ns, order.ID.String())
	e.reap(t, reaper)
	exec(t, reaper, "commit")
	refund := e.failureTask(t, order.ID)
	for _, when := range []string{"before", "after"} {
		if steps := e.failureOf(t, refund).Steps; !strings.Contains(string(steps), "ship") {
			t.Errorf("%s pruning, the steps are %s, want one that was saved after the reaper's snapshot", when, steps)
		}
		e.prune(t, e.pool)
	}
}

func failureTaskTakesNoKey(t *testing.T, e *env) {
	e.declareRefund(t, false)
	e.declare(t, gen.DeclareTaskParams{
		TaskName: "refund", Queue: ptr("refunds"), ActiveKeySelector: ptr("$.id"), WindowKeySelector: ptr("$.id"), WindowLength: ptr(time.Hour),
		ResourceKeys: []string{"order:{$.id}"},
	})
	producer := e.openTransaction(t, readCommitted)
	enqueue(t, producer, e.typed("refund", `{"id": 42}`))
	_, first := e.failedOrder(t)
	_, second := e.failedOrder(t)
	exec(t, producer, "commit")
	e.wantRefunds(t, 3)
	if adopted := e.adopt(t, e.pool, "refund"); len(adopted) != 0 {
		t.Errorf("adopt_pending considered %s", show(adopted))
	}
	if a, b := e.task(t, first), e.task(t, second); a.ActiveKey != nil || show(b.ResourceKeys) != `["order:42"]` {
		t.Errorf("the failure tasks are %s and %s", show(a), show(b))
	}
}

func failureTaskRejected(t *testing.T, e *env) {
	for want, p := range map[string]gen.DeclareTaskParams{
		"key_selector_failed": {ResourceKeys: []string{"tenant:{$.missing}"}},
		"variable":            {FairnessKey: ptr("tenant:{$unknown}")},
		"payload":             {MaxPayloadBytes: ptr(2)},
	} {
		e := e.newNamespace()
		e.declareRefund(t, false)
		e.declare(t, gen.DeclareTaskParams{TaskName: "alert", Queue: ptr("alerts")})
		p.TaskName, p.Queue, p.OnFailure = "refund", ptr("refunds"), ptr("alert")
		e.declare(t, p)
		_, refund := e.failedOrder(t)
		e.wantStatus(t, refund, gen.TaskStatusFailed)
		if got := *e.failureOf(t, e.failureTask(t, refund)).Error; !strings.Contains(got, want) {
			t.Errorf("the rejection is %q, want %q in it", got, want)
		}
		if got := e.failureReports(t); !strings.Contains(got, "rejected by its type") || !strings.Contains(got, "Failure tasks of type refund") {
			t.Errorf("errors and diagnose say %q", got)
		}
		e.retry(t, e.pool, refund)
		if task := e.claim(t, e.pool, e.lease(t, time.Hour), refund, "refunds"); string(task.Payload) != `{"id": 42}` {
			t.Errorf("the payload is %s", task.Payload)
		}
	}
}

// failureReports returns the failures reported by list_causes, list_errors and diagnose as one string.
func (e *env) failureReports(t testing.TB) string {
	t.Helper()
	return value[string](t, e.pool, `select concat(
		(select string_agg(format('cause: %s x %s. ', c.failed, c.example), '') from pgqueue.list_causes(namespace => $1) c),
		(select string_agg(format('error: %s x %s. ', g.tasks, g.error), '') from pgqueue.list_errors(namespace => $1) g),
		(select string_agg(d.description, ' ') from pgqueue.diagnose(namespace => $1) d where d.check_name = 'failures'))`, e.ns)
}

func retryWithFailureTask(t *testing.T, e *env) {
	e.declareRefund(t, true)
	e.declare(t, gen.DeclareTaskParams{TaskName: "alert", Queue: ptr("alerts")})
	e.declare(t, gen.DeclareTaskParams{TaskName: "refund", Queue: ptr("refunds"), OnFailure: ptr("alert"), OnFailureDiscarded: ptr(true)})
	order, unstarted := e.failedOrder(t)
	e.retry(t, e.pool, order)
	e.wantStatus(t, unstarted, gen.TaskStatusDiscarded)
	wantError(t, e.tryRetry(t, e.pool, unstarted, true), "PQ009")
	if n := e.tasks(t); n != 2 {
		t.Errorf("%d tasks: the withdrawn failure task got one of its own", n)
	}

	lease := e.lease(t, time.Hour)
	e.settle(t, order, gen.TaskStatusFailed)
	refund := e.claim(t, e.pool, lease, e.failureTask(t, order), "refunds")
	handler := e.openTransaction(t, readCommitted)
	if err := e.guard(t, handler, refund); err != nil {
		t.Fatal(err)
	}
	wantError(t, e.tryRetry(t, e.pool, order, true), "PQ009") // The retry is rejected immediately, without waiting for the handler's lock on the refund.
	exec(t, handler, "commit")
	e.fail(t, e.pool, refund, gen.TaskStatusReady)
	wantError(t, e.tryRetry(t, e.pool, order, false), "PQ009")
	e.wantStatus(t, refund.ID, gen.TaskStatusReady)
	if err := e.tryRetry(t, e.pool, order, true); err != nil {
		t.Fatal(err)
	}
	e.wantStatus(t, refund.ID, gen.TaskStatusDiscarded)

	e.settle(t, order, gen.TaskStatusFailed)
	e.keepNothing(t, "refund")
	e.complete(t, e.pool, e.claim(t, e.pool, lease, e.failureTask(t, order), "refunds"))
	e.archiveAll(t)
	wantError(t, e.tryRetry(t, e.pool, order, false), "PQ009")
	if err := e.tryRetry(t, e.pool, order, true); err != nil {
		t.Fatal(err)
	}
}

// retryWithFailureChain checks the retry of an order whose failure task, "refund", has a failure task of its own, "manual". The refund
// fails without starting, because the payload exceeds the size limit of the refund's type. The "manual" task runs instead, so retrying the
// order must be rejected while "manual" is running.
func retryWithFailureChain(t *testing.T, e *env) {
	e.declareRefund(t, false)
	e.declare(t, gen.DeclareTaskParams{TaskName: "manual", Queue: ptr("manual")})
	e.declare(t, gen.DeclareTaskParams{TaskName: "refund", MaxPayloadBytes: ptr(2), OnFailure: ptr("manual")})
	order, refund := e.failedOrder(t)
	wantError(t, e.tryRetry(t, e.pool, order, false), "PQ009")
	manual := e.claim(t, e.pool, e.lease(t, time.Hour), e.failureTask(t, refund), "manual")
	wantError(t, e.tryRetry(t, e.pool, order, true), "PQ009")
	e.fail(t, e.pool, manual, gen.TaskStatusReady)
	if err := e.tryRetry(t, e.pool, order, true); err != nil {
		t.Fatal(err)
	}
	e.wantStatus(t, manual.ID, gen.TaskStatusDiscarded)
}

// retryWithBlockedFailureTask checks that an order cannot be retried once its failure task has started, even if the failure task's
// started_at has since been reset to null. A claim resets started_at when it finds that a resource key blocks the task.
func retryWithBlockedFailureTask(t *testing.T, e *env) {
	e.declareRefund(t, false)
	e.declare(t, gen.DeclareTaskParams{TaskName: "refund", Queue: ptr("refunds"), ResourceKeys: []string{"bank"}})
	order, refund := e.failedOrder(t)
	lease := e.lease(t, time.Hour)
	e.claim(t, e.pool, lease, refund, "refunds")
	exec(t, e.pool, "select pgqueue.snooze($2, 1, '0', $1), pgqueue.close_scope('bank', delay => '1 hour', namespace => $1)", e.ns, refund.String())
	if claimed := e.claimMany(t, e.pool, lease, 1, "refunds"); len(claimed) != 0 {
		t.Fatalf("claimed %s", show(claimed))
	}
	wantError(t, e.tryRetry(t, e.pool, order, false), "PQ009")
}

func retryRacesWithFailureTask(t *testing.T, e *env) {
	e.declareRefund(t, false)
	order, refund := e.failedOrder(t)
	worker, operator := e.openTransaction(t, readCommitted), e.session(t, readCommitted)
	e.claim(t, worker, e.lease(t, time.Hour), refund, "refunds")
	done := make(chan error, 1)
	go func() { done <- e.tryRetry(t, operator, order, false) }()
	pgtest.WaitBlocked(t, e.pool, operator.PgConn().PID())
	exec(t, worker, "commit")
	wantError(t, wait(t, done), "PQ009")

	order, refund = e.failedOrder(t)
	e.discard(t, e.pool, refund)
	// The serialization failure below must come from the refund's row in failure_record, so the order's retry must not update the refund's
	// task row. That retry calls _reopen on the refund, which sets task.counted unless it is already set. So call _reopen now, before the
	// stale transaction takes its snapshot.
	exec(t, e.pool, "select pgqueue._reopen($1, $2, '{DISCARDED}')", e.ns, refund.String())
	stale := e.openTransaction(t, repeatableRead)
	exec(t, stale, "select count(*) from pgqueue.task where namespace = $1", e.ns)
	if err := e.tryRetry(t, e.pool, order, true); err != nil {
		t.Fatal(err)
	}
	wantError(t, e.tryRetry(t, stale, refund, false), "40001")
	exec(t, stale, "rollback")
}

func lateOutcomeAfterFailureTask(t *testing.T, e *env) {
	e.declareRefund(t, false)
	order := e.chargedOrder(t)
	e.expireLeases(t)
	e.reap(t, e.pool)
	e.wantFenced(t, e.pool, order)
	e.wantStatus(t, order.ID, gen.TaskStatusLost)
	e.wantRefunds(t, 1)
}

func failureDeclaration(t *testing.T, e *env) {
	declared := func() string {
		return value[string](t, e.pool, "select coalesce(string_agg(f::text, ' '), '') from pgqueue.list_failure_types($1) f", e.ns)
	}
	e.declareRefund(t, true)
	for want, p := range map[string]gen.DeclareTaskParams{
		"refund -> order -> refund": {TaskName: "refund", OnFailure: ptr("order")},
		"new -> new":                {TaskName: "new", OnFailure: ptr("new")},
		"not a declared task type":  {TaskName: "order", OnFailure: ptr("refnud")},
		"needs on_failure":          {TaskName: "order", OnFailureDiscarded: ptr(true)},
	} {
		p.Namespace = &e.ns
		if got := wantError(t, gen.DeclareTask(t.Context(), e.pool, p), "22023").Message; !strings.Contains(got, want) {
			t.Errorf("the error is %q, want %q in it", got, want)
		}
	}
	e.declare(t, gen.DeclareTaskParams{TaskName: "order", MaxAttempts: ptr(3)})
	if got := declared(); got != "(order,refund,t)" {
		t.Errorf("after a declaration without on_failure: %s", got)
	}
	e.declare(t, gen.DeclareTaskParams{TaskName: "order", OnFailure: ptr("")})
	if got := declared(); got != "" {
		t.Errorf("after removing on_failure: %s", got)
	}
}

func failureLoopByTwoSessions(t *testing.T, e *env) {
	for level, code := range map[string]string{readCommitted: "22023", repeatableRead: "40001"} {
		e := e.newNamespace()
		e.declare(t, gen.DeclareTaskParams{TaskName: "a"})
		e.declare(t, gen.DeclareTaskParams{TaskName: "b"})
		first, second := e.openTransaction(t, readCommitted), e.session(t, level)
		exec(t, first, "select pgqueue.declare_task('a', on_failure => 'b', namespace => $1)", e.ns)
		done := make(chan error, 1)
		go func() {
			done <- gen.DeclareTask(t.Context(), second, gen.DeclareTaskParams{TaskName: "b", OnFailure: ptr("a"), Namespace: &e.ns})
		}()
		pgtest.WaitBlocked(t, e.pool, second.PgConn().PID())
		exec(t, first, "commit")
		wantError(t, wait(t, done), code)
	}
}

func failureTaskNotifies(t *testing.T, e *env) {
	e.declareRefund(t, false)
	e.chargedOrder(t)
	e.expireLeases(t)
	exec(t, e.pool, "select pgqueue.claim($2, '{refunds}', 1, '1 hour', $1)", e.ns, e.lease(t, time.Hour).String())
	listener := e.session(t, readCommitted)
	exec(t, listener, "listen "+quoted("pgqueue:"+e.ns))
	e.reap(t, e.pool)
	if got := show(e.notifications(t, listener)); got != `["refunds"]` {
		t.Errorf("notified %s", got)
	}
}
