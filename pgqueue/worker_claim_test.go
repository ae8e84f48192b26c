package pgqueue_test

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

var noop = pgqueue.Define("noop", pgqueue.TaskOptions[int]{})

// claimRig is a test fixture: a worker with a concurrency of 100 that records how many tasks each claim returned (sizes) and the payloads
// of the tasks that it started (started).
type claimRig struct {
	*pgqueue.Worker
	pool *pgxpool.Pool
	log  bytes.Buffer
	hold sync.WaitGroup // every handler blocks until this counter is zero

	mu      sync.Mutex
	sizes   []int
	started []int
}

// newClaimRig returns a claimRig whose database has n tasks, with the payloads 1 to n, spread over 7 fairness keys.
func newClaimRig(t *testing.T, n int, hooks pgqueue.Middleware) *claimRig {
	t.Helper()
	r := &claimRig{pool: pgqueuetest.New(t)}
	r.exec(t, "select count(pgqueue.enqueue('noop', to_jsonb(i), fairness_key => 'k' || i % 7)) from generate_series(1, $1::integer) i", n)
	record := pgqueue.Middleware{Claimed: func(_ context.Context, _ string, tasks int, _ time.Duration, _ error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.sizes = append(r.sizes, tasks)
	}}
	client, err := pgqueue.NewClient(t.Context(), r.pool, pgqueue.Config{
		Logger: slog.New(slog.NewTextHandler(&r.log, nil)), Middleware: []pgqueue.Middleware{record, hooks},
	})
	if err != nil {
		t.Fatal(err)
	}
	r.Worker = pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 100, Lease: time.Hour, NoListen: true})
	pgqueue.Handle(r.Worker, noop, func(_ context.Context, task *pgqueue.Task[int]) error {
		r.hold.Wait()
		r.mu.Lock()
		defer r.mu.Unlock()
		r.started = append(r.started, task.Args)
		return nil
	})
	return r
}

// newRetiringRig returns a claimRig whose worker retires its lease (stops claiming under it) and opens a new one during its first claim.
func newRetiringRig(t *testing.T, n int) *claimRig {
	t.Helper()
	var once sync.Once
	var r *claimRig
	r = newClaimRig(t, n, pgqueue.Middleware{Claimed: func(ctx context.Context, _ string, _ int, _ time.Duration, _ error) {
		once.Do(func() { r.ReplaceLease(ctx) })
	}})
	return r
}

func (r *claimRig) exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	if _, err := r.pool.Exec(t.Context(), sql, args...); err != nil {
		t.Fatal(err)
	}
}

func (r *claimRig) count(t *testing.T, from string) (n int) {
	t.Helper()
	if err := r.pool.QueryRow(t.Context(), "select count(*) from "+from).Scan(&n); err != nil {
		t.Error(err)
	}
	return n
}

// await polls until "select count(*) from <from>" returns want, and fails the test after 20 seconds. It may be called from any goroutine.
func (r *claimRig) await(t *testing.T, from string, want int) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); r.count(t, from) != want; time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Errorf("no %d rows in %s", want, from)
			return
		}
	}
}

// drain runs the worker until the queue is empty, and checks that each of n tasks ran once, in its first attempt.
func (r *claimRig) drain(t *testing.T, n int) {
	t.Helper()
	if err := r.RunUntilEmpty(t.Context()); err != nil {
		t.Fatal(err)
	}
	distinct := len(slices.Compact(slices.Sorted(slices.Values(r.started))))
	if done := r.count(t, "pgqueue.task where status = 'SUCCESSFUL' and attempt = 1"); done != n || distinct != n || len(r.started) != n {
		t.Errorf("of %d tasks, %d succeeded in one attempt, after %d starts of %d tasks\n%s", n, done, len(r.started), distinct, &r.log)
	}
}

// L17: a worker does not prefetch (claim before it has a free slot) a task that has only one attempt left. So the first claim returns only
// 100 tasks, one for each slot.
func TestPrefetchLeavesLastAttempts(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newClaimRig(t, 1000, pgqueue.Middleware{})
	r.exec(t, "update pgqueue.task set max_attempts = 1")
	r.PrefetchFirst(800)
	r.drain(t, 1000)
	if r.sizes[0] != 100 {
		t.Errorf("the claims returned %v tasks", r.sizes)
	}
}

func TestHandBackUnderARetiredLease(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRetiringRig(t, 150)
	r.PrefetchFirst(50)
	r.hold.Add(1)
	var observer sync.WaitGroup
	observer.Go(func() {
		defer r.hold.Done()
		r.await(t, "pgqueue.task where status = 'READY' and lease_number > 0", 50)
	})
	r.drain(t, 150)
	observer.Wait()
}

// L17: a worker that was frozen for longer than its lease does not start the tasks that were waiting, because others may have run them.
func TestThawedWorkerStartsNoWaitingTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ctx, stop := context.WithCancel(t.Context())
	var r *claimRig
	claims := 0
	r = newClaimRig(t, 3, pgqueue.Middleware{Claimed: func(context.Context, string, int, time.Duration, error) {
		if claims++; claims == 1 {
			r.BackdateHeartbeat()
		} else {
			stop()
		}
	}})
	if err := r.Run(ctx); err != nil {
		t.Fatal(err)
	}
	if ready := r.count(t, "pgqueue.task where status = 'READY' and attempt = 0 and lease_number > 0"); ready != 3 || len(r.started) > 0 {
		t.Errorf("the worker has returned %d of 3 tasks, and started %v", ready, r.started)
	}
}

func TestFailedClaimIsLoggedAndRepeated(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newClaimRig(t, 2000, pgqueue.Middleware{})
	r.exec(t, `create sequence updates;
		create function fail_once() returns trigger language plpgsql as $$
		begin
			if nextval('public.updates') = 1 then raise exception 'injected fault'; end if;
			return new;
		end $$;
		create trigger fail_once before update on pgqueue.task_live for each row execute function fail_once()`)
	r.drain(t, 2000)
	if !strings.Contains(r.log.String(), "injected fault") {
		t.Errorf("the error was not logged:\n%s", &r.log)
	}
}

// A worker can retire its lease (stop claiming under it) at any time, for example when it cannot write an outcome. If that happens during a
// claim, each claimed task must still run exactly once.
func TestLeaseRetiresDuringAClaim(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	newRetiringRig(t, 3).drain(t, 3)
}

// M7: a worker replaces its lease after a fixed number of tasks, because closing or reclaiming a lease reads every unarchived task that ran
// under it. The worker keeps the lease while it runs a task that may have caused an earlier crash; see leases.dueForReplacement.
func TestLeaseIsReplacedAfterManyTasks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		earlier int // how many attempts each task has already had
	}{
		{"first attempts", 0},
		{"attempts that may follow a crash", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var r *claimRig
			var starts []time.Time
			r = newClaimRig(t, 300, pgqueue.Middleware{Claimed: func(ctx context.Context, _ string, _ int, _ time.Duration, _ error) {
				var start time.Time
				if err := r.pool.QueryRow(ctx, "select opened_at from pgqueue.list_workers()").Scan(&start); err != nil {
					t.Error(err)
				}
				starts = append(starts, start)
			}})
			r.exec(t, "update pgqueue.task set attempt = $1", c.earlier)
			r.exec(t, `create table claims (lease uuid);
				create function note_claim() returns trigger language plpgsql as
				'begin insert into public.claims values (new.lease_id); return null; end';
				create trigger note_claim after update on pgqueue.task_live
				for each row when (new.status = 'RUNNING' and old.status = 'READY') execute function note_claim()`)
			r.PrefetchFirst()
			r.SetTasksPerLease(1)
			if err := r.RunUntilEmpty(t.Context()); err != nil {
				t.Fatal(err)
			}
			if n := r.count(t, "public.claims"); n != 300 || len(r.started) != 300 {
				t.Errorf("300 tasks were claimed %d times and started %d times", n, len(r.started))
			}
			leases := r.count(t, "(select distinct lease from public.claims) l")
			if replaced := leases >= 3; replaced != (c.earlier == 0) || !replaced && leases != 1 {
				t.Errorf("the tasks ran under %d leases", leases)
			}
			if open := r.count(t, "pgqueue.lease where closed_at is null"); open != 0 {
				t.Errorf("%d leases are still open", open)
			}
			if !starts[len(starts)-1].Equal(starts[0]) {
				t.Errorf("the worker's start time changed with its lease: %v", starts)
			}
		})
	}
}

// A worker must not log "lease lost" for a retired lease that was closed after its last handler returned. That happens if the reply to its
// own close_lease is lost. The Written hook blocks, so that the worker keeps renewing the lease.
func TestClosedRetiredLeaseIsNotReportedAsLost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	committed, notice := make(chan struct{}), make(chan struct{})
	r := newClaimRig(t, 1, pgqueue.Middleware{Written: func(context.Context, string, int, time.Duration, error) {
		close(committed)
		<-notice
	}})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	<-committed
	r.ReplaceLease(ctx)
	var first string
	if err := r.pool.QueryRow(ctx, "select min(id::text) from pgqueue.lease").Scan(&first); err != nil {
		t.Error(err)
	} else if _, err := r.pool.Exec(ctx, "select pgqueue.close_lease($1::text::uuid)", first); err != nil {
		t.Error(err)
	}
	r.ReplaceLease(ctx) // before it opens the next lease, the worker tries to renew every lease, including the closed first one
	close(notice)
	stop()
	if err := <-ended; err != nil || strings.Contains(r.log.String(), "lease lost") {
		t.Errorf("Run returned %v and logged:\n%s", err, &r.log)
	}
}

// L28: when a worker returns its prefetched tasks to the queue, a task that another transaction has locked does not delay the others. The
// worker returns that task once the lock is released, and does not replace its lease.
func TestHandBackPassesALockedTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	var r *claimRig
	var holder pgx.Tx
	var once sync.Once
	r = newClaimRig(t, 150, pgqueue.Middleware{Claimed: func(ctx context.Context, _ string, _ int, _ time.Duration, _ error) {
		once.Do(func() {
			if _, err := holder.Exec(ctx, "select pgqueue.guard(id, lease_number) from pgqueue.task where payload = '150'"); err != nil {
				t.Error(err)
			}
		})
	}})
	holder, err := r.pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r.PrefetchFirst(50)
	r.hold.Add(1)
	var observer sync.WaitGroup
	observer.Go(func() {
		defer r.hold.Done()
		r.await(t, "pgqueue.task where status = 'READY' and lease_number > 0", 49)
		if err := holder.Rollback(t.Context()); err != nil {
			t.Error(err)
		}
		r.await(t, "pgqueue.task where status = 'READY' and lease_number > 0", 50)
		if n := r.count(t, "pgqueue.lease"); n != 1 {
			t.Errorf("the worker has had %d leases", n)
		}
	})
	r.drain(t, 150)
	observer.Wait()
}

// L17: a claim prefetches at most 4 MiB of tasks (maxPrefetchBytes). A prefetched task is one that is claimed before a slot is free for it.
// The test makes the first claim ask for 1,600 tasks to prefetch, in addition to one task for each of the 100 slots. Each task has about 50
// kB of metadata, so only 83 may be prefetched.
func TestPrefetchIsBoundedInBytes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, metadata := range map[string]string{
		"compressed in the row": "repeat('x', 50000)",
		"stored out of line":    "(select string_agg(md5(j::text), '') from generate_series(1, 1563) j)",
	} {
		t.Run(name, func(t *testing.T) {
			if name != "compressed in the row" {
				slow.Long(t)
			}
			t.Parallel()
			r := newClaimRig(t, 300, pgqueue.Middleware{})
			r.exec(t, "update pgqueue.task set metadata = to_jsonb("+metadata+")")
			r.PrefetchFirst(1600)
			r.drain(t, 300)
			if want := 100 + (4<<20)/50_050; r.sizes[0] != want {
				t.Errorf("the claims returned %v tasks, want %d in the first", r.sizes, want)
			}
		})
	}
}
