package feature_test

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// A limit holds tasks back only while it is reached. The test simulates random histories of workers, backlogs and incidents, and checks
// each poll against its own ledger. A task is overdue once it has been due and had a worker of that kind, and all its keys have had free capacity,
// for B: 3 seconds.
//
//   - Progress: no poll leaves a slot unused beside an overdue task that its worker can run, unless it returns a next_poll of 0.
//   - Priority: no poll starts a task while it leaves such a task of a higher priority in the same queue.
//   - Shares: no tenant gets more than a few turns ahead of one that has such a task (also J2 and J3).
//   - Order: no poll starts a task while it leaves such a task that is older and has the same tenant, queue and priority.
//   - Throughput: over time, each worker uses at least half of the free capacity that no other wants.
//   - No limit is exceeded.
//
// The simulated workers do not listen; TestL35_WakeModel checks that workers are woken. Run one history with -run 'ProgressModel/^007$'.
// Those beyond the sample need PGQUEUE_TEST_LONG=1.
func TestS5_L1_J1_ProgressModel(t *testing.T) {
	playHistories(t, slow.Size(5, 320), drawProgressHistory)
}

// S5, S6: the same checks, for two services that share a key.
func TestS5_ProgressModelOfServices(t *testing.T) { playHistories(t, slow.Size(1, 24), drawServices) }

// S5, S25: the same checks, for tenants' keys beside a shared one.
func TestS5_ProgressModelOfTenants(t *testing.T) { playHistories(t, slow.Size(1, 24), drawTenants) }

// S5, S25, L1: the same checks, for the first claim of a large worker.
func TestS5_ProgressModelOfLargeClaims(t *testing.T) {
	playHistories(t, slow.Size(2, 8), drawLargeClaim)
}

// S25, L1: the same checks, while a key begins to count as below its limit.
func TestS25_ProgressModelOfLateMailer(t *testing.T) { playHistories(t, 1, drawLateMailer) }

// S25, J1: the same checks, for workers that differ only in their queues.
func TestS25_ProgressModelOfManyQueues(t *testing.T) {
	slow.Long(t)
	playHistories(t, 1, drawManyQueues)
}

func playHistories(t *testing.T, count int, draw func(*rand.Rand, int) *progressHistory) {
	slow.Test(t)
	t.Parallel()
	var histories, checked atomic.Int64
	t.Cleanup(func() {
		if 10*checked.Load() < 9*histories.Load() {
			t.Errorf("only %d of %d histories have tested anything", checked.Load(), histories.Load())
		}
	})
	for index := range count {
		t.Run(fmt.Sprintf("%03d", index), func(t *testing.T) {
			t.Parallel()
			rng := slow.Rand(t, index)
			history := draw(rng, index)
			r := newProgressRun(t, history, rng)
			defer func() {
				t.Logf("%d starts and %d calls in %v; checks applied: %v", r.started, r.calls, r.now, r.applied)
				if t.Failed() {
					t.Logf("history %d:\n%v", index, history)
				}
			}()
			r.run()
			if histories.Add(1); r.started > 0 && len(r.applied) > 0 {
				checked.Add(1)
			}
			for _, k := range r.keys {
				if history.calm && k.freeSince > 0 {
					t.Errorf("%v had no free capacity at %v, in a calm history", k.progressLimit, k.freeSince)
				}
			}
			r.e.CheckNamespace(t)
		})
	}
}
