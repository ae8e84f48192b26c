package feature_test

import (
	"strings"
	"testing"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// prefetchTurns polls for that many free slots and tasks to prefetch, and returns the names of the tasks in order.
func prefetchTurns(t *testing.T, q FairnessEnv, free, prefetch int) string {
	t.Helper()
	return Value[string](t, q.Pool, `select coalesce(string_agg(p.name, '' order by p.ordinality), '')
		from pgqueue.poll($1::text::uuid, $2::integer + $3::integer, prefetch => $3::integer,
			prefetch_bytes => 1000, namespace => $4::text) with ordinality p`, q.Worker.String(), free, prefetch, q.NS)
}

// J1, L17: claims that prefetch take the same turns as those that do not, although some tenants' tasks cannot be prefetched.
func TestJ1_TurnsBesidePrefetching(t *testing.T) {
	t.Parallel()
	const keys, starts = "abcdefg-", 60
	kinds := [][]string{nil, nil, {`"max_attempts": 1`}, {`"resource_keys": ["api"]`}, {`"metadata": {"x": "` + strings.Repeat("x", 600) + `"}`}}
	env, random := NewFairnessEnv(t), slow.Rand(t, 0)
	for round := range slow.Size(4, 40) {
		plain, prefetching := env.InNewNamespace(t), env.InNewNamespace(t)
		for _, key := range strings.Split(keys, "") {
			kind, weight, urgent := kinds[random.IntN(len(kinds))], 1+random.IntN(3), random.IntN(3)
			for _, q := range []FairnessEnv{plain, prefetching} {
				q.Load(t, key, starts/2, kind...)
				if urgent > 0 {
					q.Load(t, key, urgent, append([]string{`"priority": 1`}, kind...)...)
				}
				if round%2 == 1 && key != "-" {
					q.SetWeight(t, key, weight)
				}
			}
		}
		var got string
		for polls := 0; len(got) < starts && polls < starts; polls++ {
			got += prefetchTurns(t, prefetching, 1+random.IntN(2), random.IntN(9))
		}
		if want := prefetchTurns(t, plain, max(len(got), starts), 0); got != want {
			t.Fatalf("round %d: the turns were\n%s, want\n%s", round, got, want)
		}
	}
}

// L14, L17: a queue keeps its turn if a claim that has filled its slots finds only tasks there that it cannot prefetch.
func TestL14_TurnBesidePrefetching(t *testing.T) {
	t.Parallel()
	env := NewFairnessEnv(t)
	for _, key := range []string{"b", "-"} { // with and without a fairness key
		q := env.InNewNamespace(t)
		q.Worker = Value[uuid.UUID](t, q.Pool, "select pgqueue.open_lease('w', queues => '{*}', namespace => $1::text)", q.NS)
		q.Load(t, "a", 1, `"queue": "a"`)
		q.Load(t, key, 5, `"queue": "b"`, `"max_attempts": 1`)
		q.Load(t, "c", 5, `"queue": "c"`)
		if got := prefetchTurns(t, q, 1, 3) + prefetchTurns(t, q, 1, 0); got != "a"+key {
			t.Errorf("the turns were %s, want a%s", got, key)
		}
	}
}

// L17: a claim writes only the tasks that it returns, although it meets one that cannot be prefetched.
func TestL17_TurnsUndoNoStarts(t *testing.T) {
	t.Parallel()
	q := NewFairnessEnv(t)
	q.Load(t, "abd", 5)
	q.Load(t, "c", 5, `"max_attempts": 1`)
	if got := prefetchTurns(t, q, 1, 9); got != "ab" {
		t.Errorf("the turns were %s, want ab", got)
	}
	if n := Value[int](t, q.Pool, "select count(requeued_at) from pgqueue.task where namespace = $1::text", q.NS); n > 0 {
		t.Errorf("%d tasks were started and put back", n)
	}
}

// L1, L17: a claim that stops at an urgent task which it cannot prefetch does not continue behind a priority with fairness keys.
func TestL1_PriorityBesidePrefetching(t *testing.T) {
	t.Parallel()
	q := NewFairnessEnv(t)
	q.Load(t, "-", 3, `"priority": 2`, `"max_attempts": 1`)
	q.Load(t, "ab", 5, `"priority": 1`)
	q.Load(t, "-", 5)
	if got := prefetchTurns(t, q, 2, 9); got != "--" {
		t.Errorf("the claim returned %s, want only two urgent tasks", got)
	}
}
