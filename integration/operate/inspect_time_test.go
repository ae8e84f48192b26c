package operate_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// A search by creation time uses the timestamp in the task's ID, which can differ from created_at: an enqueue generates the ID first, and
// the ID has only millisecond precision. The search must still put each task on exactly one side of a time bound. Unless the clock jumps
// during the enqueue, created_at must decide which side.
func TestInspect_FindByCreationTime(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	c := e.Client(t)
	Exec(t, e.Pool, "create sequence public.ticks")
	// split reports whether the task is found by a search with CreatedFrom set to bound, and by one with CreatedBefore set to bound.
	split := func(id uuid.UUID, bound time.Time) (from, before bool) {
		later, _ := find(t, c, pgqueue.TaskFilter{CreatedFrom: bound}, 2)
		earlier, _ := find(t, c, pgqueue.TaskFilter{CreatedBefore: bound}, 2)
		return slices.Contains(later, id), slices.Contains(earlier, id)
	}
	for day, test := range []struct {
		tick  time.Duration // how far the clock moves each time it is read
		exact bool
	}{{0, true}, {700 * time.Microsecond, true}, {100 * time.Millisecond, true}, {time.Minute, false}, {-time.Minute, false}} {
		Exec(t, e.Pool, fmt.Sprintf(`create or replace function pgqueue._now() returns timestamptz language sql volatile as
			$$ select timestamptz '2026-01-%02d 09:00:00.0006Z' + nextval('public.ticks') * interval '%d microseconds' $$`, 1+day, test.tick.Microseconds()))
		ids := []uuid.UUID{e.Create(t, e.Active(uuid.NewString())), e.Create(t, e.Active(uuid.NewString()))}
		for _, r := range e.EnqueueMany(t, e.Pool, e.Actives(uuid.NewString(), uuid.NewString())) {
			ids = append(ids, *r.TaskID)
		}
		for i, id := range ids {
			created := e.Task(t, id).CreatedAt
			for _, offset := range []time.Duration{-time.Millisecond, 0, time.Microsecond, time.Millisecond} {
				from, before := split(id, created.Add(offset))
				if from == before || test.exact && from != (offset <= 0) {
					t.Errorf("tick %s, task %d, bound at created_at + %s: found from it %t, before it %t", test.tick, i, offset, from, before)
				}
			}
		}
	}
}

func TestInspect_FindByExtremeTimes(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	e.Create(t, e.Active("a"))
	for bound, want := range map[string][2]int{
		"-infinity": {1, 0}, "4714-11-24 00:00Z BC": {1, 0}, "294276-12-31 23:59:59.999999Z": {0, 1}, "infinity": {0, 1},
	} {
		var got [2]int
		err := e.Pool.QueryRow(t.Context(), `select cardinality((pgqueue.find_tasks(created_from => $1::text::timestamptz, namespace => $2)).task_ids),
			cardinality((pgqueue.find_tasks(created_before => $1::text::timestamptz, namespace => $2)).task_ids)`, bound, e.NS).Scan(&got[0], &got[1])
		if err != nil || got != want {
			t.Errorf("from and before %s: found %v, %v; want %v", bound, got, err, want)
		}
	}
}
