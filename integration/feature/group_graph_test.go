package integration_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// G1, G2, G7, G10, O20, O29: the test runs random graphs while tasks fail, are discarded or are retried, and workers restart. No task may
// start before its dependencies have ended, and every task must end. The flag -long multiplies the number of graphs.
func TestG2_RandomGraphs(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const workers = 8
	e := newEnv(t)
	lastAttempts := 3
	for range slow.Size(6, 20) * *long {
		items := make([]map[string]any, 1+rand.IntN(50))
		for i := range items {
			var after []int
			for range rand.IntN(4) {
				if i > 0 {
					after = append(after, 1+rand.IntN(i))
				}
			}
			items[i] = map[string]any{
				"task_name": "node", "after": after, "needs_success": rand.IntN(3) > 0, "max_attempts": 1 + rand.IntN(lastAttempts), "backoff": "1 millisecond",
			}
		}
		e.items(t, items)
	}

	working, stop := context.WithTimeout(t.Context(), waitTimeout*time.Duration(*long))
	defer stop()
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			if err := e.workOnGraphs(working, t); err != nil && working.Err() == nil {
				t.Error(err)
				stop()
			}
		})
	}
	for working.Err() == nil && value[bool](t, e.pool, "select exists (select from pgqueue.task where namespace = $1 and status in ('READY', 'RUNNING'))", e.ns) {
		e.wake(t)
		if failed := value[[]uuid.UUID](t, e.pool, "select array(select id from pgqueue.task where namespace = $1 and status = 'FAILED' and attempt < 5 limit 1)", e.ns); len(failed) > 0 {
			e.retry(t, e.pool, failed[0])
		}
		time.Sleep(10 * time.Millisecond)
	}
	if working.Err() != nil {
		t.Errorf("left: %v", value[[]string](t, e.pool, "select array(select concat_ws(' ', id, status, waits_for) from pgqueue.task where status in ('READY', 'RUNNING') limit 10)"))
	}
	stop()
	all.Wait()
	checkInvariants(t, e.pool)
}

func (e *env) workOnGraphs(ctx context.Context, t *testing.T) error {
	open := func() (uuid.UUID, error) {
		return gen.OpenLease(ctx, e.pool, gen.OpenLeaseParams{Worker: "w", Length: ptr(time.Hour), Namespace: &e.ns})
	}
	lease, err := open()
	for err == nil && ctx.Err() == nil {
		var tasks []gen.ClaimedTask
		if tasks, err = gen.Claim(ctx, e.pool, gen.ClaimParams{LeaseID: lease, MaxTasks: ptr(1 + rand.IntN(5)), Namespace: &e.ns}); err != nil {
			return err
		}
		for _, task := range tasks {
			var early int
			if err := e.pool.QueryRow(ctx, `select count(*) from pgqueue.group_member m join pgqueue.task o on o.namespace = m.namespace and o.id = m.task_id
				where m.namespace = $1 and m.group_id = $2 and o.status in ('READY', 'RUNNING')
					and o.lease_number <= o.attempt -- a retry, which may come after the release, raises it
				`, e.ns, task.ID).Scan(&early); err != nil {
				return err
			} else if early > 0 {
				t.Errorf("task %s starts before %d that it waits for have ended", task.ID, early)
			}
		}
		switch chance := rand.IntN(20); {
		case chance == 0: // the worker restarts without finishing its tasks
			if _, err = gen.CloseLease(ctx, e.pool, gen.CloseLeaseParams{LeaseID: lease, Namespace: &e.ns}); err == nil {
				lease, err = open()
			}
		case chance < 10:
			ids, numbers := make([]uuid.UUID, len(tasks)), make([]int, len(tasks))
			for i, task := range tasks {
				ids[i], numbers[i] = task.ID, task.LeaseNumber
			}
			_, err = gen.CompleteMany(ctx, e.pool, gen.CompleteManyParams{TaskIDs: ids, LeaseNumbers: numbers, Namespace: &e.ns})
		default:
			for _, task := range tasks {
				if chance < 14 {
					_, err = gen.Fail(ctx, e.pool, gen.FailParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Error: "boom", Discard: ptr(chance == 10), Namespace: &e.ns})
				} else {
					_, err = gen.Complete(ctx, e.pool, gen.CompleteParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Namespace: &e.ns})
				}
			}
		}
	}
	return err
}
