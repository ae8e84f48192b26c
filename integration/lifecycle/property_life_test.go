package lifecycle_test

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const (
	modelLeaseLength = time.Minute
	modelWindow1     = 2 * time.Minute
)

// propertyEnv applies one random sequence of calls to both the queue and the model.
type propertyEnv struct {
	Model

	e   *Env
	ctx context.Context
	ids []uuid.UUID // the IDs of all tasks ever created, including pruned ones
}

func (l *propertyEnv) forward(rt *rapid.T, by time.Duration) {
	l.Now = l.Now.Add(by)
	l.must(rt)(l.e.Pool.Exec(l.ctx, "select setval('pgqueue_test.stopped_at', $1::bigint)", l.Now.UnixMicro()))
}

func (l *propertyEnv) must(rt *rapid.T) func(_ any, err error) {
	return func(_ any, err error) {
		if err != nil {
			rt.Fatal(err)
		}
	}
}

func (l *propertyEnv) anyTask(rt *rapid.T) uuid.UUID {
	if len(l.ids) == 0 {
		rt.Skip("no task")
	}
	return rapid.SampledFrom(l.ids).Draw(rt, "task")
}

func (l *propertyEnv) anyLease(rt *rapid.T) *ModelLease {
	if len(l.Leases) == 0 {
		rt.Skip("no lease")
	}
	return rapid.SampledFrom(l.Leases).Draw(rt, "lease")
}

// execution picks a task and a lease number for which to report an outcome. The task is usually RUNNING or LOST, if there is such a task.
// The lease number is usually the task's current one, and sometimes an outdated one.
func (l *propertyEnv) execution(rt *rapid.T) (id uuid.UUID, number int) {
	var under []uuid.UUID
	for _, t := range l.Tasks {
		if t.Status == gen.TaskStatusRunning || t.Status == gen.TaskStatusLost {
			under = append(under, t.ID)
		}
	}
	if len(under) > 0 && rapid.IntRange(0, 9).Draw(rt, "other") > 0 {
		id = rapid.SampledFrom(under).Draw(rt, "execution")
	} else {
		id = l.anyTask(rt)
	}
	if t := l.Task(id); t != nil {
		number = t.LeaseNumber
	}
	if rapid.IntRange(0, 4).Draw(rt, "stale") == 0 {
		number--
	}
	return id, number
}

func (l *propertyEnv) enqueue(rt *rapid.T) {
	l.forward(rt, time.Second) // IDs start with a timestamp, so this makes them sort in creation order, like Model.Tasks
	r := ModelRequest{
		Active:  rapid.SampledFrom([]string{"", "a", "a", "b"}).Draw(rt, "active"),
		Window:  rapid.SampledFrom([]string{"", "", "v", "w"}).Draw(rt, "window"),
		Payload: rapid.SampledFrom([]string{"1", "2"}).Draw(rt, "payload"),
		Max:     rapid.SampledFrom([]int{1, 1, 2}).Draw(rt, "max attempts"),
	}
	unique := rapid.Bool().Draw(rt, "unique")
	p := Request{TaskName: "send", Payload: json.RawMessage(r.Payload), MaxAttempts: &r.Max, Namespace: &l.e.NS}
	if r.Active != "" {
		p.ActiveKey = &r.Active
	}
	if r.Window != "" {
		p.WindowKey, p.WindowLength = &r.Window, Ptr(modelWindow1)
	}
	if unique && r.Active == "" && r.Window == "" {
		r.Derived = "derived from " + r.Payload
	}
	var got gen.Receipt
	var err error
	if item := (BatchItem{Request: p, Unique: unique}); rapid.Bool().Draw(rt, "single enqueue") {
		got, err = EnqueueSingle(l.ctx, l.e.Pool, item)
	} else {
		var receipts []gen.Receipt
		if receipts, err = gen.EnqueueMany(l.ctx, l.e.Pool, l.e.Batch([]BatchItem{item}, ContinueOnConflict)); err == nil {
			got = receipts[0]
		}
	}
	if err != nil {
		rt.Fatal(err)
	}
	want := l.Enqueue(r, modelWindow1)
	switch {
	case want.Code != "":
		if got.ErrorCode == nil || *got.ErrorCode != want.Code || *got.ConflictingTaskID != want.Conflict ||
			want.Code == "PQ002" && *got.ConflictingHolderID != want.Holder {
			rt.Fatalf("%+v: %s, want %+v", r, Show(got), want)
		}
		return
	case want.Created:
		if got.Disposition != gen.DispositionCreated || got.Status != gen.TaskStatusReady || !got.RunAfter.Equal(l.Now) {
			rt.Fatalf("%+v: %s, want a new task", r, Show(got))
		}
		l.Created(r, *got.TaskID, *got.RunAfter)
		l.ids = append(l.ids, *got.TaskID)
		return
	}
	if got.Disposition != gen.DispositionReused || got.DuplicateMatch != want.Match || *got.TaskID != want.Task || *got.PolicyDrift != want.Drift {
		rt.Fatalf("%+v: %s, want %+v", r, Show(got), want)
	}
	if t := l.Task(want.Task); t == nil && got.Status != "" ||
		t != nil && (got.Status != t.Status || *got.Attempt != t.Attempt || !got.RunAfter.Equal(t.RunAfter)) {
		rt.Fatalf("%+v: %s, the task is %+v", r, Show(got), t)
	}
}

func (l *propertyEnv) openLease(rt *rapid.T) {
	id, err := gen.OpenLease(l.ctx, l.e.Pool, gen.OpenLeaseParams{Worker: "w", Length: Ptr(modelLeaseLength), Namespace: &l.e.NS})
	l.must(rt)(id, err)
	l.Leases = append(l.Leases, &ModelLease{ID: id, Expires: l.Now.Add(modelLeaseLength)})
}

func (l *propertyEnv) renewLease(rt *rapid.T) {
	lease := l.anyLease(rt)
	renewal, err := gen.RenewLease(l.ctx, l.e.Pool, gen.RenewLeaseParams{LeaseID: lease.ID, Namespace: &l.e.NS})
	lease.Expires = l.Now.Add(modelLeaseLength)
	if err != nil || !renewal.Renewed || !renewal.ExpiresAt.Equal(lease.Expires) {
		rt.Fatalf("renew_lease: %s, %v", Show(renewal), err)
	}
	cancelled := 0
	for _, t := range l.Tasks {
		if t.Status == gen.TaskStatusRunning && t.Lease == lease && t.Cancelled {
			cancelled++
		}
	}
	if len(renewal.Cancelled) != cancelled {
		rt.Fatalf("renew_lease: %s, want %d to stop", Show(renewal), cancelled)
	}
}

func (l *propertyEnv) closeOne(rt *rapid.T) {
	lease := l.anyLease(rt)
	got, err := gen.CloseLease(l.ctx, l.e.Pool, gen.CloseLeaseParams{LeaseID: lease.ID, Namespace: &l.e.NS})
	if want := l.CloseLease(lease); err != nil || got != want {
		rt.Fatalf("close_lease: %d, %v, want %d", got, err, want)
	}
}

func (l *propertyEnv) claimOne(rt *rapid.T) {
	if len(l.Leases) == 0 || len(l.Leases) == 1 && rapid.Bool().Draw(rt, "another lease") {
		l.openLease(rt)
	}
	lease := l.anyLease(rt)
	if rapid.Bool().Draw(rt, "wait before the claim") {
		l.forward(rt, time.Second+time.Microsecond)
	}
	got, err := gen.Claim(l.ctx, l.e.Pool, gen.ClaimParams{LeaseID: lease.ID, Namespace: &l.e.NS})
	if !l.Now.Before(lease.Expires) {
		if CodeOf(err) != "PQ009" {
			rt.Fatalf("claim under an expired lease: %s, %v", Show(got), err)
		}
		return
	}
	want := l.Due(lease)
	if want != nil {
		want.Claim(lease)
	}
	if err != nil || (want == nil) != (len(got) == 0) {
		rt.Fatalf("claim: %s, %v, want %+v", Show(got), err, want)
	}
	if want != nil && (got[0].ID != want.ID || got[0].Attempt != want.Attempt || got[0].MaxAttempts != want.Max || got[0].LeaseNumber != want.LeaseNumber) {
		rt.Fatalf("claim: %s, want %+v", Show(got), want)
	}
}

func (l *propertyEnv) completeOne(rt *rapid.T) {
	id, number := l.execution(rt)
	got, err := gen.Complete(l.ctx, l.e.Pool, gen.CompleteParams{TaskID: id, LeaseNumber: number, Namespace: &l.e.NS})
	want := gen.WriteResultLeaseLost
	if t := l.Task(id); t.MayWrite(number, true) {
		want, t.Status = gen.WriteResultOK, gen.TaskStatusSuccessful
	}
	if err != nil || got != want {
		rt.Fatalf("complete: %s, %v, want %s", got, err, want)
	}
}

func (l *propertyEnv) failOne(rt *rapid.T) {
	id, number := l.execution(rt)
	discard := rapid.IntRange(0, 3).Draw(rt, "discard") == 0
	p := gen.FailParams{TaskID: id, LeaseNumber: number, Error: "boom", Discard: &discard, Namespace: &l.e.NS}
	minDelay, maxDelay := 4500*time.Millisecond, 11*time.Second // the backoff is 5 s or 10 s, with up to 10% jitter
	if rapid.Bool().Draw(rt, "retry after") {
		minDelay, maxDelay = 10*time.Second, 10*time.Second
		p.RetryAfter = &minDelay
	}
	got, err := gen.Fail(l.ctx, l.e.Pool, p)
	t := l.Task(id)
	if !t.MayWrite(number, true) {
		if err != nil || got.Result != gen.WriteResultLeaseLost || got.Status != "" {
			rt.Fatalf("fail: %s, %v, want LEASE_LOST", Show(got), err)
		}
		return
	}
	delete(l.CrashLimits, id)
	if want := t.Fail(discard); err != nil || got.Result != gen.WriteResultOK || got.Status != want {
		rt.Fatalf("fail: %s, %v, want %s", Show(got), err, want)
	}
	if t.Status == gen.TaskStatusReady {
		if wait := got.RunAfter.Sub(l.Now); wait < minDelay || wait > maxDelay {
			rt.Fatalf("fail: due after %s", wait)
		}
		t.RunAfter = *got.RunAfter
	}
}

func (l *propertyEnv) snoozeOne(rt *rapid.T) {
	id, number := l.execution(rt)
	delay := rapid.SampledFrom([]time.Duration{0, 10 * time.Second}).Draw(rt, "delay")
	got, err := gen.Snooze(l.ctx, l.e.Pool, gen.SnoozeParams{TaskID: id, LeaseNumber: number, Delay: delay, Namespace: &l.e.NS})
	want := gen.WriteResultLeaseLost
	if t := l.Task(id); t.MayWrite(number, false) {
		want, t.RunAfter = gen.WriteResultOK, l.Now.Add(delay)
		t.Release()
		delete(l.CrashLimits, id)
	}
	if err != nil || got != want {
		rt.Fatalf("snooze: %s, %v, want %s", got, err, want)
	}
}

func (l *propertyEnv) retryOne(rt *rapid.T) {
	id := l.anyTask(rt)
	got, err := gen.Retry(l.ctx, l.e.Pool, gen.RetryParams{TaskID: id, Namespace: &l.e.NS})
	code, holds, holder := l.Retry(l.Task(id))
	if CodeOf(err) != code || code == "" && Show(got) != Show(gen.Retried{TaskID: id, HoldsKey: holds, KeyHolderID: holder}) {
		rt.Fatalf("retry: %s, %v, want %q, %s, %s", Show(got), err, code, Show(holds), Show(holder))
	}
}

func (l *propertyEnv) discardOne(rt *rapid.T) {
	id := l.anyTask(rt)
	err := gen.Discard(l.ctx, l.e.Pool, gen.DiscardParams{TaskID: id, Namespace: &l.e.NS})
	if want := l.Discard(l.Task(id)); CodeOf(err) != want {
		rt.Fatalf("discard: %v, want %q", err, want)
	}
}

func (l *propertyEnv) cancelOne(rt *rapid.T) {
	id := l.anyTask(rt)
	got, err := gen.Cancel(l.ctx, l.e.Pool, gen.CancelParams{TaskID: id, Namespace: &l.e.NS})
	if code, status := l.Cancel(l.Task(id)); CodeOf(err) != code || code == "" && got != status {
		rt.Fatalf("cancel: %s, %v, want %s, %q", got, err, status, code)
	}
}

func (l *propertyEnv) reapAll(rt *rapid.T) {
	got, err := gen.ReapLost(l.ctx, l.e.Pool, gen.ReapLostParams{Namespace: &l.e.NS})
	if want := l.Reap(); err != nil || got != want {
		rt.Fatalf("reap_lost: %s, %v, want %s", Show(got), err, Show(want))
	}
}

func (l *propertyEnv) pruneAll(rt *rapid.T) {
	none := time.Duration(0)
	got, err := gen.Prune(l.ctx, l.e.Pool, gen.PruneParams{Retention: &none, FailedRetention: &none, Namespace: &l.e.NS})
	if want := l.Prune(); err != nil || got.Tasks != want.Tasks || got.Windows != want.Windows {
		rt.Fatalf("prune: %s, %v, want %s", Show(got), err, Show(want))
	}
}

func (l *propertyEnv) forget(rt *rapid.T) {
	key := rapid.SampledFrom([]string{"v", "w"}).Draw(rt, "window")
	got, err := gen.ForgetWindow(l.ctx, l.e.Pool, gen.ForgetWindowParams{TaskName: "send", WindowKey: key, Namespace: &l.e.NS})
	_, want := l.Windows[key]
	delete(l.Windows, key)
	if err != nil || got != want {
		rt.Fatalf("forget_window: %v, %v, want %v", got, err, want)
	}
}

func (l *propertyEnv) release(rt *rapid.T) {
	l.must(rt)(gen.ReleaseStale(l.ctx, l.e.Pool, gen.ReleaseStaleParams{Namespace: &l.e.NS}))
}

// agree compares what is stored with the model.
func (l *propertyEnv) agree(rt *rapid.T) {
	violations, err := gen.CheckInvariants(l.ctx, l.e.Pool, gen.CheckInvariantsParams{Namespace: &l.e.NS})
	if err != nil || len(violations) > 0 {
		rt.Fatalf("invariants: %s, %v", Show(violations), err)
	}
	for _, id := range l.ids {
		found, err := gen.GetTask(l.ctx, l.e.Pool, gen.GetTaskParams{TaskID: id, Namespace: &l.e.NS})
		t := l.Task(id)
		if err != nil || (t == nil) != (len(found) == 0) {
			rt.Fatalf("task %s: %s, %v, want %+v", id, Show(found), err, t)
		}
		if t != nil && (found[0].Status != t.Status || found[0].Attempt != t.Attempt || found[0].MaxAttempts != t.Max || !found[0].RunAfter.Equal(t.RunAfter)) {
			rt.Fatalf("task %s: %s, want %+v", id, Show(found), t)
		}
	}
	for _, key := range []string{"a", "b"} {
		got, err := gen.ExplainKey(l.ctx, l.e.Pool, gen.ExplainKeyParams{TaskName: "send", ActiveKey: &key, Namespace: &l.e.NS})
		holder := l.Holder(key)
		if err != nil || len(got) != 1 || got[0].Held != (holder != nil) || holder != nil && *got[0].TaskID != holder.ID {
			rt.Fatalf("key %s: %s, %v, want %+v", key, Show(got), err, holder)
		}
	}
}

// A1-A4, A11, A19, A20, W1-W6, W8, C1-C4, B3, L2, L4-L8: in random sequences of calls on tasks that share a few keys, every call returns
// what the model predicts. Package rapid shrinks a failing sequence to a minimal one. For a longer run, pass -rapid.checks=2000
// -rapid.steps=60.
func TestA1_W1_C1_RandomLifecycles(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	first, clock := NewClockEnv(t)
	clock.Stop(t, Noon)
	rapid.Check(t, func(rt *rapid.T) {
		l := &propertyEnv{e: first.NewNamespace(), ctx: t.Context(), Model: Model{Now: Noon, Windows: map[string]*ModelWindow{}}}
		l.forward(rt, 0)
		rt.Repeat(map[string]func(*rapid.T){
			// An action that is listed several times is drawn more often.
			"enqueue 1": l.enqueue, "enqueue 2": l.enqueue, "enqueue 3": l.enqueue, "enqueue 4": l.enqueue, "enqueue 5": l.enqueue,
			"claim 1": l.claimOne, "claim 2": l.claimOne, "claim 3": l.claimOne,
			"complete 1": l.completeOne, "complete 2": l.completeOne, "fail 1": l.failOne, "fail 2": l.failOne, "snooze": l.snoozeOne,
			"renew lease": l.renewLease, "close lease": l.closeOne,
			"lose": func(rt *rapid.T) {
				l.claimOne(rt)
				l.forward(rt, modelLeaseLength)
				l.reapAll(rt)
			},
			"retry": l.retryOne, "discard": l.discardOne, "cancel": l.cancelOne,
			"reap": l.reapAll, "prune": l.pruneAll, "forget": l.forget, "release": l.release,
			"wait": func(rt *rapid.T) {
				l.forward(rt, rapid.SampledFrom([]time.Duration{time.Second, 15 * time.Second, time.Minute, 2 * time.Minute}).Draw(rt, "time"))
			},
		})
		l.agree(rt)
	})
}
