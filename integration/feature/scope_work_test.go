package feature_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// newCountingEnv returns an environment that logs every update of a task's row in the table task_update.
func newCountingEnv(t *testing.T) limitEnv {
	t.Helper()
	NotOnCitus(t, "distributed tables have no triggers")
	q := newLimitEnv(t, pgtest.Private())
	Exec(t, q.Pool, `do $do$ begin
		create table public.task_update (id uuid);
		create function public.log_update() returns trigger language plpgsql security definer
			as $$ begin insert into public.task_update values (new.id); return null; end $$;
		create trigger log_update after update on pgqueue.task_live for each row execute function public.log_update();
	end $do$`)
	return q
}

// updates returns how many updates of tasks were committed since its last call, and the most that one task got.
func (q limitEnv) updates() (total, most int) {
	q.t.Helper()
	NoError(q.t, q.Pool.QueryRow(q.t.Context(), `with logged as (delete from public.task_update returning id)
		select coalesce(sum(n), 0)::integer, coalesce(max(n), 0) from (select count(*) as n from logged group by id) c`).Scan(&total, &most))
	return total, most
}

// waitForever removes the time limit of a claim's waits, so that the test's speed does not matter.
func (q limitEnv) waitForever() {
	q.t.Helper()
	Exec(q.t, q.Pool, `do $$ begin
		execute replace(pg_get_functiondef('pgqueue._await_resource_keys'::regproc), '''50ms''', '''0''');
		execute replace(pg_get_functiondef('pgqueue._await_peer_lock'::regproc), '''1s''', '''0''');
	end $$`)
}

// S22: when claims overlap, each gets its tasks, and a task's row is written at most to block, wake, start and complete it.
func TestS22_OverlappingClaims(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	base := newCountingEnv(t)
	base.waitForever()
	for _, c := range []struct {
		name, limit, fields string
		updates             int
	}{
		{"capacity not reached", "'k', capacity => 1000", onKey, 2},
		{"capacity", "'k', capacity => 8", onKey, 4},
		{"rate", "'k', rate => 8, per => '1 second'", onKey, 4},
		{"costs", "'k', rate => 80, per => '1 second'", onKey + `, 'resource_costs', '{"k": 10}'::jsonb`, 6}, // 2 more to reserve its cost
		{"priorities", "'k', capacity => 8", onKey + ", 'priority', i % 3", 4},
		{"fairness", "'k', capacity => 8", onKey + ", 'fairness_key', 'f' || i % 3", 4},
		{"several keys", "'k', capacity => 8", "'resource_keys', array['k', 'own' || i]", 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name != "capacity" && c.name != "rate" {
				slow.Long(t)
			}
			q := limitEnv{Env: base.NewNamespace(), t: t, clock: base.clock}
			q.lease = q.Lease(t, time.Hour)
			q.limit(c.limit)
			q.load(48, c.fields)
			running := q.ClaimMany(t, q.Pool, q.lease, 8)
			for range 4 {
				if c.updates > 2 {
					q.starts()
				}
				q.complete(running)
				for range 3 { // the workers are busy
					q.after(time.Second)
				}
				running = q.overlappingClaims(4, 2)
			}
			if _, most := q.updates(); most > c.updates {
				t.Errorf("a task was written %d times, want at most %d", most, c.updates)
			}
			q.CheckNamespace(t)
		})
	}
}

// overlappingClaims makes that many claims, each of which must return size tasks. The first commits when the others wait for it.
func (q limitEnv) overlappingClaims(claims, size int) []gen.ClaimedTask {
	t := q.t
	t.Helper()
	first := q.begin()
	tasks := q.ClaimMany(t, first, q.lease, size)
	results := make(chan []gen.ClaimedTask, claims)
	for range claims - 1 {
		conn := q.Session(t, ReadCommitted)
		pid := Value[int](t, conn, "select pg_backend_pid()")
		go func() {
			claimed, err := gen.Claim(t.Context(), conn, gen.ClaimParams{LeaseID: q.lease, MaxTasks: &size, Namespace: &q.NS})
			if err != nil {
				t.Error(err)
			}
			results <- claimed
		}()
		pgtest.WaitBlocked(t, q.Pool, uint32(pid))
	}
	q.Sweep(t)
	Exec(t, first, "commit")
	for range claims - 1 {
		tasks = append(tasks, Wait(t, results)...)
	}
	if len(tasks) != claims*size {
		t.Fatalf("%d claims of %d started %d tasks", claims, size, len(tasks))
	}
	return tasks
}

// S22: a claim that has a key skips the tasks of another that is locked. It does not write them, and asks for another poll.
func TestS22_CollisionWritesNothing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newCountingEnv(t)
	q.waitForever()
	q.limit("'k', capacity => 10")
	q.starts(q.load(1, onKey)...)
	other := q.begin()
	q.WantStarts(t, other, q.lease, q.load(1, onKey)...)
	free, skipped := q.load(1, "'resource_keys', array['free'], 'queue', 'first'"), q.load(3, onKey)
	q.lease = Value[uuid.UUID](t, q.Pool, "select pgqueue.open_lease('w', queues => '{first,default}', namespace => $1::text)", q.NS)
	q.updates()
	got := Value[string](t, q.Pool, "select string_agg(concat(id, next_poll), ' ') from pgqueue.poll($1::uuid, 10, namespace => $2::text)",
		q.lease.String(), q.NS)
	if want := free[0].String() + " 00:00:00"; got != want {
		t.Errorf("poll returned %s, want %s", got, want)
	}
	if total, _ := q.updates(); total != 1 {
		t.Errorf("the poll wrote %d rows, want 1", total)
	}
	Exec(t, other, "commit")
	q.starts(skipped...)
}

// S23: only one claim waits for a stalled one. The key's tasks are set aside once, and start in order when the stall ends.
func TestS23_StalledClaim(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newCountingEnv(t)
	q.limit("'k', capacity => 100")
	q.starts(q.load(1, onKey)...)
	stalled := q.begin()
	q.WantStarts(t, stalled, q.lease, q.load(1, onKey)...)
	ids := q.load(20, onKey)
	q.Claim(t, q.Pool, q.lease, q.load(1, "'resource_keys', array['other']")[0])
	q.waitForever()
	for range 3 {
		ids = append(ids, q.load(1, onKey)...)
		q.after(time.Second)
		q.starts(q.Keyed(t))
	}
	q.wantBlocked("k", 23)
	if _, most := q.updates(); most != 1 {
		t.Errorf("a task was written %d times, want once", most)
	}
	stalls := func() int { return Value[int](t, q.Pool, "select count(*) from pgqueue.resource_stall") }
	if got := stalls(); got != 1 {
		t.Errorf("the stall has %d rows, want 1", got)
	}
	Exec(t, stalled, "commit")
	q.Sweep(t)
	q.starts(ids...)
	if got := stalls(); got != 0 {
		t.Errorf("%d rows of the stall are left", got)
	}
}

// S22, S9: a backlog does not move back and forth between two keys that are full in turn, and a task that needs only one of them is found
// behind it.
func TestS22_KeysThatAreFullInTurn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newCountingEnv(t)
	q.limit("'api', rate => 2, per => '1 second'")
	q.limit("'k', capacity => 2")
	ids := q.load(500, "'resource_keys', array['api', 'k']")
	running := q.starts(ids[:2]...)
	q.updates()
	for round := 1; round <= 6; round++ {
		if round%2 == 0 {
			q.after(time.Second)
			q.starts()
			q.complete(running)
		} else {
			q.complete(running)
			q.starts()
			q.after(time.Second)
		}
		running = q.starts(ids[2*round : 2*round+2]...)
	}
	if total, _ := q.updates(); total > 12*8 {
		t.Errorf("12 starts took %d updates", total)
	}
	single := q.load(1, onKey)
	q.starts()
	q.complete(running)
	q.complete(q.starts(single...))
	q.clock.Forward(t, time.Second) // the rate reopens before the sweep notices
	q.limit("'api', rate => 10, per => '1 second'")
	q.limit("'k', capacity => 10")
	q.load(1, "'resource_keys', array['api', 'k']")
	if got := q.ClaimMany(t, q.Pool, q.lease, 1); len(got) != 1 || got[0].ID != ids[14] {
		t.Errorf("claimed %s, want the oldest task", Show(got))
	}
	q.CheckNamespace(t)
}

// S7: a small claim passes a new backlog of a full key in a few calls.
func TestS7_BacklogIsSetAsideInBulk(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newLimitEnv(t)
	q.limit("'t:*', capacity => 0")
	q.load(1000, "'resource_keys', array['t:' || i % 20]")
	free := q.Keyed(t)
	if got := q.ClaimMany(t, q.Pool, q.lease, 1); len(got) != 0 {
		t.Fatalf("one claim passed the whole backlog, and got %s", Show(got))
	}
	q.Claim(t, q.Pool, q.lease, free)
	q.wantBlocked("t:*", 1000)
}

// S7, S22: the pages that an outcome and the next start read do not grow with the number of blocked tasks or keys.
func TestS22_PagesPerStart(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the statistics of the rows are on the other nodes")
	var least int64
	for _, c := range []struct{ tasks, keys int }{{10_000, 1000}, {100_000, 1000}, {100_000, 100_000}} {
		t.Run(fmt.Sprintf("%d tasks of %d keys", c.tasks, c.keys), func(t *testing.T) {
			q := newLimitEnv(t, pgtest.Alone())
			q.limit("'t:*', capacity => 0")
			q.load(101, onKey)
			q.load(c.tasks, fmt.Sprintf("'resource_keys', array['t:' || i %% %d]", c.keys))
			running := q.ClaimMany(t, q.Pool, q.lease, 1)
			for Value[bool](t, q.Pool, "select exists (select from pgqueue.task_live where claimable)") {
				q.ClaimMany(t, q.Pool, q.lease, 100)
			}
			q.complete(running)
			conn := q.Session(t, ReadCommitted)
			Exec(t, conn, "delete from pgqueue.claim_position") // with a stopped clock, every task would count as a new arrival
			Exec(t, conn, "vacuum analyze")
			var pages int64
			for range 100 {
				pages += PagesRead(t, conn, fmt.Sprintf(
					"select pgqueue.complete(id, lease_number, namespace => '%s') from pgqueue.claim('%s', namespace => '%[1]s')", q.NS, q.lease))
			}
			q.wantBlocked("k", 0)
			t.Logf("%d pages per start", pages/100)
			if least == 0 {
				least = pages
			} else if pages > least*3/2 { // the indexes gain a level
				t.Errorf("100 starts read %d pages, and %d beside the smallest backlog", pages, least)
			}
		})
	}
}

// S22: a claim that does not have to wait for its keys creates no multixact.
func TestS22_ClaimsCreateNoMultixacts(t *testing.T) {
	NotOnCitus(t, "the rows are on the other nodes")
	q := newLimitEnv(t, pgtest.Alone())
	const multixacts = "select mxid_age(datminmxid) from pg_database where datname = current_database()"
	before := Value[int](t, q.Pool, multixacts)
	for range 10 {
		q.complete(q.starts(q.load(3, "'resource_keys', array['shared' || i, 'own' || gen_random_uuid()]")...))
	}
	if got := Value[int](t, q.Pool, multixacts) - before; got != 0 {
		t.Errorf("10 claims created %d multixacts", got)
	}
}
