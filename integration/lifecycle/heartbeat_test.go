package lifecycle_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
)

// heartbeatEnv has one lease.
type heartbeatEnv struct {
	*Env

	lease uuid.UUID
}

func newHeartbeatEnv(t *testing.T, options ...pgtest.Option) heartbeatEnv {
	t.Helper()
	e := NewEnv(t, options...)
	return heartbeatEnv{e, e.Lease(t, time.Hour)}
}

func (e heartbeatEnv) start(t *testing.T, db gen.DB) gen.ClaimedTask {
	t.Helper()
	return e.Claim(t, db, e.lease, e.Add(t, gen.EnqueueParams{TaskName: "t"}))
}

func claimRefs(tasks []gen.ClaimedTask) (ids []uuid.UUID, numbers []int) {
	for _, task := range slices.SortedFunc(slices.Values(tasks), func(a, b gen.ClaimedTask) int { return slices.Compare(a.ID[:], b.ID[:]) }) {
		ids, numbers = append(ids, task.ID), append(numbers, task.LeaseNumber)
	}
	return ids, numbers
}

func (e heartbeatEnv) wantResult(t *testing.T, db gen.DB, want gen.HeartbeatResult, listed ...gen.ClaimedTask) {
	t.Helper()
	p := gen.HeartbeatParams{LeaseID: e.lease, Namespace: &e.NS}
	p.TaskIDs, p.LeaseNumbers = claimRefs(listed)
	if got, err := gen.Heartbeat(t.Context(), db, p); err != nil || Show(got) != Show(want) {
		t.Fatalf("heartbeat: %s, %v\nwant %s", Show(got), err, Show(want))
	}
}

func withOrphans(orphans ...gen.ClaimedTask) gen.HeartbeatResult {
	result := gen.HeartbeatResult{Renewed: true}
	result.OrphanIDs, result.OrphanNumbers = claimRefs(orphans)
	return result
}

func TestL37_HeartbeatReportsTheLease(t *testing.T) {
	t.Parallel()
	e := newHeartbeatEnv(t)
	task := e.start(t, e.Pool)
	e.Expire(t, e.lease)
	e.wantResult(t, e.Pool, gen.HeartbeatResult{Renewed: true})
	e.Reap(t, e.Pool)
	e.Cancel(t, task.ID)
	for _, started := range []string{"'epoch'", "null"} { // a lease from before the upgrade has none
		Exec(t, e.Pool, "update pgqueue.lease set server_started_at = "+started)
		e.wantResult(t, e.Pool, gen.HeartbeatResult{Renewed: true, ServerChanged: true, Cancelled: []uuid.UUID{task.ID}})
	}
	Exec(t, e.Pool, "select pgqueue.close_lease($1::uuid, namespace => $2::text)", e.lease, e.NS)
	e.wantResult(t, e.Pool, gen.HeartbeatResult{})
	for _, lists := range []string{"'{}', null", "null, '{}'", "'{}', '{1}'", "'{null}', '{1}'", "array[gen_random_uuid()], '{null}'"} {
		_, err := e.Pool.Exec(t.Context(), "select pgqueue.heartbeat(gen_random_uuid(), "+lists+")")
		WantError(t, err, "22023")
	}
}

func TestL37_HeartbeatReturnsDifferences(t *testing.T) {
	t.Parallel()
	e := newHeartbeatEnv(t)
	running, orphan, archived, completed, earlier := e.start(t, e.Pool), e.start(t, e.Pool), e.start(t, e.Pool), e.start(t, e.Pool), e.start(t, e.Pool)
	e.Complete(t, e.Pool, archived)
	Exec(t, e.Pool, "select pgqueue.archive_step(namespace => $1::text)", e.NS)
	e.Complete(t, e.Pool, completed)
	Exec(t, e.Pool, "select pgqueue.hand_back(array[$1::uuid], array[$2::int], $3::text)", earlier.ID, earlier.LeaseNumber, e.NS)
	again := e.Claim(t, e.Pool, e.lease, earlier.ID)
	foreign := heartbeatEnv{e.Env, e.Lease(t, time.Hour)}.start(t, e.Pool)
	unclaimed := gen.ClaimedTask{ID: e.Add(t, gen.EnqueueParams{TaskName: "t"}), LeaseNumber: 1}
	lost := []gen.ClaimedTask{earlier, foreign, unclaimed, {ID: uuid.New(), LeaseNumber: 1}}

	want := withOrphans(orphan, again)
	want.LostIDs, want.LostNumbers = claimRefs(lost)
	for range 2 { // the reply may be lost
		e.wantResult(t, e.Pool, want, append(lost, running, archived, completed)...)
	}
}

func TestL37_HeartbeatBesideOpenCalls(t *testing.T) {
	t.Parallel()
	e := newHeartbeatEnv(t)
	listed, abandoned, orphan := e.start(t, e.Pool), e.start(t, e.Pool), e.start(t, e.Pool)
	open := e.OpenTransaction(t, ReadCommitted)
	late := e.start(t, open)
	e.Complete(t, open, listed)
	e.Complete(t, open, abandoned)
	e.wantResult(t, e.Pool, withOrphans(orphan), listed)
	Exec(t, open, "commit")
	e.wantResult(t, e.Pool, withOrphans(orphan, late), listed)
}

func TestL3_HeartbeatBesideAnOldSnapshot(t *testing.T) {
	NotOnCitus(t, "counts the reads of local indexes")
	e := newHeartbeatEnv(t, pgtest.Alone())
	defer e.HoldSnapshot(t)()
	conn := e.Session(t, ReadCommitted)
	e.RepeatCommitted(t, conn, e.lease, 50, "perform pgqueue.enqueue('t', namespace => ns); "+RunOneTask)
	if n := EntriesRead(t, conn, "task_lease_idx", func() { e.wantResult(t, conn, withOrphans()) }); n > 0 {
		t.Errorf("an ordinary heartbeat read %d of its lease's tasks", n)
	}
}
