package integration_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// S1: a resource key's capacity, 1 by default, limits how many tasks with that key run concurrently. It does not limit other tasks.
func TestS1_Capacity(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for _, c := range []struct{ declared, want int }{{-1, 1}, {0, 0}, {1, 1}, {3, 3}, {1000, 5}} {
		e := e.newNamespace()
		if c.declared >= 0 {
			e.limit(t, gen.DeclareScopeParams{Key: "k", Capacity: &c.declared})
		}
		var named []uuid.UUID
		for range 5 {
			named = append(named, e.keyed(t, "k", "k")) // a key that is named twice uses one slot
		}
		others := []uuid.UUID{e.keyed(t), e.keyed(t, "other")}
		lease := e.lease(t, time.Hour)
		e.wantStarts(t, e.pool, lease, append(named[:c.want:c.want], others...)...)
		e.sweep(t)
		e.wantStarts(t, e.pool, lease)
		if state := e.explainScope(t, "k"); *state.Running != c.want || state.Waiting != int64(5-c.want) {
			t.Errorf("capacity %d: %s", c.declared, show(state))
		}
		e.checkNamespace(t)
	}
}

// S1, Case79, Case86: while one claim is uncommitted, a second claim on the same resource key waits only briefly and does not exceed the
// capacity. Once the first transaction ends, the remaining capacity can be used.
func TestS1_ConcurrentClaims(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for name, end := range map[string]struct {
		end  func(t *testing.T, first *pgx.Conn)
		left int // how many of the two slots are free once the first transaction has ended
	}{
		"commit":   {func(t *testing.T, first *pgx.Conn) { exec(t, first, "commit") }, 1},
		"rollback": {func(t *testing.T, first *pgx.Conn) { exec(t, first, "rollback") }, 2},
		"connection lost": {func(t *testing.T, first *pgx.Conn) {
			if !value[bool](t, e.pool, "select pg_terminate_backend($1::integer, 60000)", int(first.PgConn().PID())) {
				t.Fatal("the session does not end")
			}
		}, 2},
	} {
		for _, known := range []bool{true, false} { // whether the key was ever used
			t.Run(fmt.Sprintf("%s, known key %t", name, known), func(t *testing.T) {
				t.Parallel()
				e := e.newNamespace()
				e.limit(t, gen.DeclareScopeParams{Key: "k", Capacity: ptr(2)})
				lease := e.lease(t, time.Hour)
				if known {
					e.complete(t, e.pool, e.wantStarts(t, e.pool, lease, e.keyed(t, "k"))[0])
				}
				first, second := e.session(t, readCommitted), e.session(t, readCommitted)
				exec(t, first, "begin")
				e.wantStarts(t, first, lease, e.keyed(t, "k"))
				e.keyed(t, "k")
				e.keyed(t, "k")
				e.wantStarts(t, second, lease)
				end.end(t, first)
				e.sweep(t)
				if got := len(e.claimMany(t, second, lease, 10)); got != end.left {
					t.Errorf("%d tasks start, want %d", got, end.left)
				}
				if state := e.explainScope(t, "k"); *state.Running != 2 || state.Waiting != 1 {
					t.Errorf("%s", show(state))
				}
				e.checkNamespace(t)
			})
		}
	}
}

// S1: above READ COMMITTED, a claim fails and starts nothing if another task took one of the resource key's slots after the claim's
// snapshot.
func TestS1_OldSnapshot(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for _, level := range []string{repeatableRead, serializable} {
		for _, known := range []bool{true, false} {
			e := e.newNamespace()
			lease := e.lease(t, time.Hour)
			if known {
				e.complete(t, e.pool, e.wantStarts(t, e.pool, lease, e.keyed(t, "k"))[0])
			}
			first, second := e.keyed(t, "k"), e.add(t, gen.EnqueueParams{Queue: ptr("other"), ResourceKeys: []string{"k"}})
			late := e.session(t, level)
			exec(t, late, "begin")
			exec(t, late, "select count(*) from pgqueue.task")
			e.wantStarts(t, e.pool, lease, first)
			_, err := gen.Claim(t.Context(), late, gen.ClaimParams{LeaseID: lease, Queues: []string{"other"}, Namespace: &e.ns})
			wantError(t, err, "40001")
			exec(t, late, "rollback")
			if task := e.task(t, second); task.Status != gen.TaskStatusReady || task.Attempt != 0 {
				t.Errorf("%s, known key %t: the second task is %s", level, known, show(task))
			}
		}
	}
}

// S1, Case87: many concurrent workers run tasks with one or several keys and all kinds of outcome. No key ever exceeds its capacity, and
// all tasks eventually run.
func TestS1_ManyWorkers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	const workers = 6
	tasks := slow.Size(48, 240)
	capacities := map[string]int{"one": 1, "two": 2, "three": 3}
	for key, capacity := range capacities {
		e.limit(t, gen.DeclareScopeParams{Key: key, Capacity: &capacity})
	}
	for i := range tasks {
		keys := [][]string{{"one"}, {"two"}, {"three"}, {"one", "two"}, {"three", "two"}, {"three", "one", "new " + fmt.Sprint(i)}}[i%6]
		e.add(t, gen.EnqueueParams{ResourceKeys: keys, MaxAttempts: ptr(100), Backoff: ptr(time.Millisecond)})
	}
	var all sync.WaitGroup
	for worker := range workers {
		conn, lease := e.session(t, readCommitted), e.lease(t, time.Hour)
		all.Go(func() {
			for round := 0; !t.Failed(); round++ {
				claimed, err := gen.Claim(t.Context(), conn, gen.ClaimParams{LeaseID: lease, MaxTasks: ptr(1 + worker%3), Namespace: &e.ns})
				if err == nil {
					err = e.checkCapacities(t, conn, capacities)
				}
				for _, task := range claimed {
					if err == nil {
						err = e.endAttempt(t, conn, task, round+worker)
					}
				}
				if err != nil {
					t.Error(err)
					return
				}
				if len(claimed) > 0 {
					continue
				}
				if left := value[int](t, conn, "select count(*) from pgqueue.task where namespace = $1::text and status in ('READY', 'RUNNING')", e.ns); left == 0 {
					return
				}
				e.sweep(t)
			}
		})
	}
	all.Wait()
	checkInvariants(t, e.pool)
}

// checkCapacities returns an error if a resource key has more running tasks than its capacity allows. It counts the tasks in a single
// statement, so that all counts come from the same snapshot.
func (e *env) checkCapacities(t *testing.T, conn gen.DB, capacities map[string]int) error {
	rows, err := conn.Query(t.Context(), `select k, count(*) from pgqueue.task t cross join lateral unnest(t.resource_keys) k
		where t.namespace = $1::text and t.status = 'RUNNING' group by k`, e.ns)
	if err != nil {
		return err
	}
	var key string
	var running int
	_, err = pgx.ForEachRow(rows, []any{&key, &running}, func() error {
		if limit := max(1, capacities[key]); running > limit {
			return fmt.Errorf("%d tasks run with key %q, at most %d may", running, key, limit)
		}
		return nil
	})
	return err
}

func (e *env) endAttempt(t *testing.T, conn gen.DB, task gen.ClaimedTask, how int) error {
	var err error
	switch how % 5 {
	case 0:
		_, err = gen.Fail(t.Context(), conn, gen.FailParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Error: "boom", Namespace: &e.ns})
	case 1:
		_, err = gen.Snooze(t.Context(), conn, gen.SnoozeParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Delay: time.Millisecond, Namespace: &e.ns})
	default:
		_, err = gen.CompleteMany(t.Context(), conn, gen.CompleteManyParams{
			TaskIDs: []uuid.UUID{task.ID}, LeaseNumbers: []int{task.LeaseNumber}, Namespace: &e.ns})
	}
	return err
}

// S11, Case76, Case84, Case89, Case97: limits are stored in the database, for one resource key or for a class of keys such as tenant:*. A
// change applies immediately to tasks that are already waiting.
func TestS11_LimitsChangeLive(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for range 10 {
		e.keyed(t, "tenant:42")
	}
	lease := e.lease(t, time.Hour)
	var running []gen.ClaimedTask
	end := func(n int) {
		t.Helper()
		for range n {
			e.complete(t, e.pool, running[0])
			running = running[1:]
		}
	}
	starts := func(what string, n int) {
		t.Helper()
		e.sweep(t)
		claimed := e.claimMany(t, e.pool, lease, 100)
		if len(claimed) != n {
			t.Fatalf("%s: %d tasks start, want %d", what, len(claimed), n)
		}
		running = append(running, claimed...)
	}
	starts("not declared", 1)
	e.limit(t, gen.DeclareScopeParams{Key: "tenant:*", Capacity: ptr(3)})
	starts("the class has 3", 2)
	e.limit(t, gen.DeclareScopeParams{Key: "tenant:42", Capacity: ptr(4)})
	starts("the key has 4 of its own", 1)
	e.limit(t, gen.DeclareScopeParams{Key: "tenant:42", Capacity: ptr(1)})
	end(3)
	starts("lowered to 1, and 1 still runs", 0)
	end(1)
	starts("the last of those is over", 1)
	e.limit(t, gen.DeclareScopeParams{Key: "tenant:42", Capacity: ptr(0)})
	end(1)
	starts("stopped", 0)
	e.limit(t, gen.DeclareScopeParams{Key: "tenant:42"})
	starts("taken back: the class counts", 3)
	e.limit(t, gen.DeclareScopeParams{Key: "tenant:*"})
	end(3)
	starts("nothing is declared any more", 1)
	if left := value[int](t, e.pool, "select count(*) from pgqueue.scope where namespace = $1::text", e.ns); left != 0 {
		t.Errorf("%d declarations are left", left)
	}
	checkInvariants(t, e.pool)
}
