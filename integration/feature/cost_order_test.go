package feature_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// overtake keeps each key busy with tasks that cost 250 and are claimed first, and checks that two tasks in the queue, which need all keys
// and cost 900, start within 16 steps.
func (q costEnv) overtake(queue string, step time.Duration, keys ...string) {
	q.t.Helper()
	expensive := map[uuid.UUID]bool{}
	var running []gen.ClaimedTask
	for i := range 20 {
		if i == 4 {
			expensive[q.add(queue, 900, keys...)], expensive[q.add(queue, 900, keys...)] = true, true
		}
		q.after(step)
		for _, task := range running {
			q.Complete(q.t, q.Pool, task)
		}
		for _, key := range append(keys, "llm") {
			q.do("enqueue", fmt.Sprintf(`'cheap', queue => 'cheap', resource_keys => '{%s}', resource_costs => '{%[1]q: 250}'`, key))
		}
		running = append(q.ClaimMany(q.t, q.Pool, q.lease, 100, "cheap"), q.ClaimMany(q.t, q.Pool, q.lease, 100, queue)...)
		for _, task := range running {
			delete(expensive, task.ID)
		}
		if i > 4 && len(expensive) == 0 {
			return
		}
	}
	q.t.Errorf("%d expensive tasks have not started", len(expensive))
}

func TestS18_NoStarvation(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	costCases(t, map[string]func(*testing.T, costEnv){
		"same queue":    func(_ *testing.T, q costEnv) { q.overtake("cheap", 20*time.Second) },
		"another queue": func(_ *testing.T, q costEnv) { q.overtake("a", 20*time.Second) },
		"two rates": func(_ *testing.T, q costEnv) {
			q.rate("tenant", 1000, time.Minute)
			q.overtake("a", 20*time.Second, "tenant")
		},
		"a rate and an exclusive key": func(_ *testing.T, q costEnv) { q.overtake("a", 20*time.Second, "account") },
		"long periods": func(_ *testing.T, q costEnv) {
			q.rate("llm", 1000, time.Hour)
			q.rate("tenant", 1000, time.Hour)
			q.overtake("a", 20*time.Minute, "tenant")
		},
		"only a higher priority passes": func(t *testing.T, q costEnv) {
			q.starts("a", q.add("a", 500))
			q.add("a", 900)
			q.starts("a")
			q.clock.Forward(t, time.Second)
			q.Keyed(t, "llm")
			q.wantStartable("default", 0)
			urgent := q.Add(t, gen.EnqueueParams{ResourceKeys: []string{"llm"}, Priority: new(1)})
			q.wantStartable("default", 1)
			q.starts("default", urgent)
		},
	})
}

func TestS19_CannotRun(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cases := map[string]func(*testing.T, costEnv){
		"a cost above the rate is reported until the rate is raised": func(t *testing.T, q costEnv) {
			const odd = `llm" 0`
			q.rate(odd, 10, time.Minute)
			huge, large, other, cheap := q.add("a", 5000), q.add("a", 1001), q.add("a", 11, odd), q.add("a", 10)
			q.wantStartable("a", 1)
			q.starts("a", cheap)
			q.rate("llm", 2000, time.Minute)
			q.after(0)
			q.starts("a", large)
			var messages string
			for _, finding := range Problems(t, q.Pool, gen.DiagnoseParams{Namespace: &q.NS}) {
				if finding.CheckName == "resource_keys" {
					messages += finding.Description
					ApplyRemedy(t, q.Session(t, "read committed"), *finding.Remedy)
				}
			}
			WantInOutput(t, messages, "1 task that costs more than its whole rate of 2000", huge.String(), other.String())
			q.after(time.Minute)
			q.starts("a", huge)
			q.after(time.Minute)
			q.starts("a", other)
		},
		"removing the rate releases it": func(t *testing.T, q costEnv) {
			id, discarded := q.add("a", 5000), q.add("a", 5000)
			q.starts("a")
			q.Discard(t, q.Pool, discarded)
			q.CheckNamespace(t)
			q.do("declare_scope", "'llm'")
			q.after(0)
			q.starts("a", id)
		},
		"LATEST replaces its cost": func(t *testing.T, q costEnv) {
			r := q.Latest("k", "1")
			r.ResourceKeys, r.ResourceCosts = []string{"llm"}, []byte(`{"llm": 5000}`)
			id := q.Create(t, r)
			q.starts("default")
			r.ResourceCosts = []byte(`{"llm": 50}`)
			WantReplaced(t, q.Enqueue(t, r), id)
			q.starts("default", id)
			q.wantUsed(50)
		},
		"its workers have stopped": func(_ *testing.T, q costEnv) {
			_, cheap := q.holdUp()
			q.after(10 * time.Second)
			q.starts("b")
			q.after(61 * time.Second)
			q.starts("b", cheap)
		},
	}
	for name, stop := range map[string]func(q costEnv, id uuid.UUID){
		"the rate is lowered":   func(q costEnv, _ uuid.UUID) { q.rate("llm", 800, time.Hour) },
		"another key is closed": func(q costEnv, _ uuid.UUID) { q.do("close_scope", "'tenant', delay => '1 day'") },
		"another key is held":   func(q costEnv, _ uuid.UUID) { q.starts("default", q.Keyed(q.t, "tenant")) },
		"its queue is paused":   func(q costEnv, _ uuid.UUID) { q.do("pause_queue", "'a'") },
		"its type is paused":    func(q costEnv, _ uuid.UUID) { q.do("pause_tasks", "'a'") },
		"it is cancelled":       func(q costEnv, id uuid.UUID) { q.Cancel(q.t, id) },
		"it expires": func(q costEnv, id uuid.UUID) {
			q.do("reschedule", fmt.Sprintf("'%s', expires_at => '%s'", id, Noon.Add(time.Second).Format(time.RFC3339)))
		},
		"its daily rate is used up": func(q costEnv, _ uuid.UUID) {
			q.do("declare_scope", "'tenant', 1000, 900, '24 hours'")
			q.starts("default", q.Keyed(q.t, "tenant"))
			q.clock.Forward(q.t, 2*time.Minute)
		},
	} {
		cases[name] = func(_ *testing.T, q costEnv) {
			expensive, cheap := q.holdUp()
			stop(q, expensive)
			q.after(10 * time.Second)
			q.starts("a")
			q.starts("b", cheap)
		}
	}
	costCases(t, cases)
}

// holdUp leaves a cheap task in queue b blocked by the reservation of an expensive one in queue a, which also has the key tenant.
func (q costEnv) holdUp() (expensive, cheap uuid.UUID) {
	q.t.Helper()
	q.rate("llm", 1000, time.Hour)
	q.starts("a", q.add("a", 500))
	expensive, cheap = q.add("a", 900, "tenant"), q.add("b", 200)
	q.starts("a")
	q.starts("b")
	return expensive, cheap
}
