package feature_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// These tests cover two tenants whose blocked tasks have many types, or are woken in large numbers, while their key is below its limit.

// twoTenants is a wait list with the backlogs of two tenants, one behind the other.
type twoTenants struct {
	limitEnv
	left [2][]uuid.UUID // the tasks that have not started
}

// newTwoTenants blocks n tasks of each tenant, and lets the sweep find the key below its limit after a start of each. typeOf is an
// expression for the type of task i.
func newTwoTenants(t *testing.T, capacity, n int, typeOf string, options ...pgtest.Option) *twoTenants {
	t.Helper()
	q := newLimitEnv(t, options...)
	q.limit(fmt.Sprint("'k', capacity => ", capacity))
	ids := q.load(2*n, fmt.Sprintf("%s, 'fairness_key', 'f' || i / %d, 'task_name', 'work' || (%s)", onKey, n, typeOf))
	q.blockAll()
	q.after(0)
	q.complete(q.ClaimMany(t, q.Pool, q.lease, 1))
	q.after(time.Second)
	b := &twoTenants{q, [2][]uuid.UUID{ids[1:n], ids[n:]}}
	b.finish(b.claim(q.Pool, 2))
	return b
}

// claim wants a claim of that size to start the oldest tasks of each tenant, in equal numbers. It returns them.
func (b *twoTenants) claim(db gen.DB, size int) (ids []uuid.UUID) {
	b.t.Helper()
	for _, task := range b.ClaimMany(b.t, db, b.lease, size) {
		ids = append(ids, task.ID)
	}
	for tenant, left := range b.left {
		if i := slices.IndexFunc(left[:size/2], func(id uuid.UUID) bool { return !slices.Contains(ids, id) }); i >= 0 {
			b.t.Fatalf("of %d tasks that tenant %d has left, a claim for %d has skipped number %d", len(left), tenant, size, i+1)
		}
		b.left[tenant] = left[size/2:]
	}
	return ids
}

// rounds claims and completes that many times.
func (b *twoTenants) rounds(n, size int) {
	b.t.Helper()
	for range n {
		b.finish(b.claim(b.Pool, size))
	}
}

func (b *twoTenants) entriesRead(f func(gen.DB)) int64 {
	conn := b.Session(b.t, ReadCommitted)
	return EntriesRead(b.t, conn, "task_wait_idx task_wait_group_idx", func() { f(conn) })
}

// S25, J1: tenants keep their turns and their order, whatever their types. Only claims wake the second tenant's tasks after the first few.
func TestS25_TurnsAcrossTypes(t *testing.T) {
	t.Parallel()
	for name, typeOf := range map[string]string{
		"one that runs out":     "i / 130",
		"many of one tenant":    "case when i < 100 then i % 30 else 0 end",
		"one after the other":   "i / 12",
		"one that comes back":   "i / 25 % 2",
		"at irregular places":   "i * i % 17",
		"another for each task": "greatest(i, 110)",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newTwoTenants(t, 21, 100, typeOf).rounds(4, 20)
		})
	}
}

// S25: the tasks that a claim wakes in place of those that it starts are ones that it can take.
func TestS25_SuccessorsPassOtherTasks(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	q.limit("'k', capacity => 5")
	first := q.load(20, onKey+", 'fairness_key', 'first'")
	second := q.load(4, onKey+", 'fairness_key', 'second'")
	q.load(10, onKey+", 'fairness_key', 'second', 'task_name', 'zip'")
	q.load(10, onKey+", 'fairness_key', 'second', 'expires_at', pgqueue._now() + interval '0.5 seconds'")
	second = append(second, q.load(10, onKey+", 'fairness_key', 'second'")...)
	q.blockAll()
	q.lease = q.workerFor("{work}")
	q.after(0)
	q.complete(q.ClaimMany(t, q.Pool, q.lease, 1))
	q.after(time.Second)
	(&twoTenants{q, [2][]uuid.UUID{first[1:], second}}).rounds(6, 4)
}

// S25, J1: a claim of one task finds its tenant's next task, also if the list has other tasks in between.
func TestS25_SuccessorsOfSingleClaims(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		between string
		tasks   int
	}{
		"another tenant's":             {"'fairness_key', 'first'", 3},
		"a few of another worker's":    {"'fairness_key', 'second', 'task_name', 'zip'", 1},
		"too many of another worker's": {"'fairness_key', 'second', 'task_name', 'zip'", 130},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newLimitEnv(t)
			q.limit("'k', capacity => 5")
			first, second := q.load(60, onKey+", 'fairness_key', 'first'"), q.load(6, onKey+", 'fairness_key', 'second'")
			for range 3 {
				q.load(c.tasks, onKey+", "+c.between)
				second = append(second, q.load(4, onKey+", 'fairness_key', 'second', 'task_name', 'work' || i % 2")...)
			}
			q.blockAll()
			q.lease = q.workerFor("{work,work0,work1}")
			q.after(0)
			q.complete(q.ClaimMany(t, q.Pool, q.lease, 1))
			q.after(time.Second)
			for i, want := range second {
				started := append(q.pollFor(q.lease, 1), q.pollFor(q.lease, 1)...)
				if !slices.Contains(started, want) || !slices.Contains(started, first[i+1]) {
					t.Fatalf("turn %d has not started the next task of each tenant", i)
				}
				q.finish(started)
			}
		})
	}
}

// S7, J1: under a tenant's own limit, a start reads as much with 30 types as with one.
func TestS7_TenantWithManyTypes(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "the statistics of the rows are on the other nodes")
	var reads []int64
	for _, types := range []int{1, 30} {
		t.Run(fmt.Sprint(types), func(t *testing.T) {
			q := newLimitEnv(t, pgtest.Alone())
			q.limit("'k', capacity => 3")
			ids := q.load(90, fmt.Sprintf("%s, 'fairness_key', 'tenant', 'task_name', 'work' || i %% %d", onKey, types))
			q.blockAll()
			for range 3 {
				q.after(time.Second)
				q.complete(q.ClaimMany(t, q.Pool, q.lease, 1))
			}
			conn := q.Session(t, ReadCommitted)
			reads = append(reads, EntriesRead(t, conn, "task_wait_idx task_wait_group_idx", func() {
				if started := q.ClaimMany(t, conn, q.lease, 1); len(started) != 1 || started[0].ID != ids[3] {
					t.Fatal("the claim has not started the next task")
				}
			}))
			if reads[len(reads)-1] > reads[0] {
				t.Errorf("with 1 and 30 types, a claim read %d entries of the wait list", reads)
			}
		})
	}
}

// S25, J1: small claims leave each tenant enough woken tasks for a large one.
func TestS25_LargeClaimAfterSmallOnes(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	t.Run("without a sweep", func(t *testing.T) {
		b := newTwoTenants(t, 100, 200, "i % 3")
		b.rounds(20, 4)
		b.rounds(1, 96)
	})
	t.Run("larger than claims look ahead", func(t *testing.T) {
		b := newTwoTenants(t, 400, 400, "i / 150")
		b.rounds(4, 20)
		b.after(time.Second)
		b.rounds(3, 20)
		b.rounds(1, 390)
	})
}

// J1: the later tasks that the sweep has woken for another worker do not stand in for a claim's older ones.
func TestJ1_OrderBesideTasksWokenForAnotherWorker(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	t.Run("mails in a row", func(t *testing.T) { orderBesideAnotherWorker(t, 1) })
	t.Run("mails among exports", func(t *testing.T) { orderBesideAnotherWorker(t, 2) })
}

// orderBesideAnotherWorker blocks exports, then tasks of which every nth is a mail, and then reports.
func orderBesideAnotherWorker(t *testing.T, nth int) {
	t.Helper()
	q := newLimitEnv(t)
	q.limit("'k', capacity => 150")
	q.load(200, onKey+", 'task_name', 'export'")
	mails := q.load(600*nth, fmt.Sprintf("%s, 'task_name', case i %% %d when 0 then 'mail' else 'export' end", onKey, nth))
	q.load(200, onKey+", 'task_name', 'report'")
	q.blockAll()
	exports, reports, general := q.workerFor("{export}"), q.workerFor("{report}"), q.workerFor("{mail,report}")
	for range 2 {
		q.after(time.Second)
		q.pollFor(exports, 1)
		q.pollFor(reports, 1)
		q.finish(q.pollFor(general, 1))
	}
	q.after(time.Second)
	for round := range 25 {
		started := q.pollFor(general, 20)
		if len(started) != 20 || slices.ContainsFunc(started, func(id uuid.UUID) bool { return !slices.Contains(mails, id) }) {
			t.Fatalf("claim %d has started %d tasks, want 20 that are all mails", round, len(started))
		}
		q.finish(started)
	}
}

// S7: a worker's claims do not look up each type that only others take.
func TestS7_ClaimBesideOtherWorkersTypes(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "the statistics of the rows are on the other nodes")
	q := newLimitEnv(t, pgtest.Alone())
	q.limit("'k', capacity => 5")
	first, second := q.load(20, onKey+", 'fairness_key', 'first'"), q.load(20, onKey+", 'fairness_key', 'second'")
	q.load(80, onKey+", 'fairness_key', 'second', 'task_name', 'other' || i")
	q.blockAll()
	q.lease = q.workerFor("{work}")
	q.after(0)
	q.complete(q.ClaimMany(t, q.Pool, q.lease, 1))
	q.after(time.Second)
	b := &twoTenants{q, [2][]uuid.UUID{first[1:], second}}
	if read := b.entriesRead(func(db gen.DB) { b.claim(db, 2) }); read > 70 {
		t.Errorf("a claim for 2 tasks read %d entries", read)
	}
}

// S7, S22: a claim reads neither all the woken tasks, nor all the types of a wait list.
func TestS7_ClaimBesideWokenTasks(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "the statistics of the rows are on the other nodes")
	for _, typeOf := range []string{"0", "i % 30", "99 - i / 40", "i"} {
		var reads []int64
		for _, woken := range []int{500, 1000} {
			t.Run(fmt.Sprint(typeOf, " with ", woken), func(t *testing.T) {
				if typeOf != "i % 30" {
					slow.Long(t)
				}
				b := newTwoTenants(t, woken, 600, typeOf, pgtest.Alone())
				b.rounds(2, 2)
				blocked := explainScope(t, b.Env, "k").Waiting
				reads = append(reads, b.entriesRead(func(db gen.DB) { b.claim(db, 2) }))
				if last := reads[len(reads)-1]; last > min(500, reads[0]*11/10) {
					t.Errorf("claims for 2 tasks read %d entries of the wait list", reads)
				}
				if typeOf == "99 - i / 40" { // it must not wake the later types instead of the tasks that it has not reached
					b.wantBlocked("k", blocked)
				}
			})
		}
	}
}

// S22: a sweep reads a few times as many tasks as it keeps woken, and not that many of each type.
func TestS22_SweepOfManyTypes(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "the statistics of the rows are on the other nodes")
	b := newTwoTenants(t, 100, 1500, "i / 100", pgtest.Alone())
	b.clock.Forward(t, time.Second)
	if read := b.entriesRead(func(db gen.DB) { Exec(t, db, "select pgqueue.wake_step($1::text)", b.NS) }); read < 100 || read > 2000 {
		t.Errorf("the sweep read %d entries of the wait list", read)
	}
	b.rounds(1, 96)
}

// S7: beside an old snapshot, a claim does not read the started tasks of the types that have run out.
func TestS7_TypesThatRanOutBesideOldSnapshot(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the statistics of the rows are on the other nodes")
	b := newTwoTenants(t, 101, 400, "i % 400 / 300", pgtest.Alone())
	Exec(t, b.OpenTransaction(t, RepeatableRead), "select from pgqueue.task_live limit 1")
	b.rounds(6, 100)
	b.deferCleanup()
	conn := b.Session(t, ReadCommitted)
	if read := EntriesRead(t, conn, "task_wait_group_idx", func() { b.claim(conn, 2) }); read > 500 {
		t.Errorf("a claim for 2 tasks read %d entries", read)
	}
}
