package feature_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// loadTenant gives a tenant a backlog in a queue. A random part of its tasks cannot be prefetched, and a few may be urgent. Each resource
// key belongs to one task, because claims that share a key may wait for each other briefly.
func loadTenant(t *testing.T, q FairnessEnv, random *rand.Rand, queue, key string, tasks int) {
	t.Helper()
	Exec(t, q.Pool, `select count(*) from pgqueue.enqueue_many((
		select jsonb_agg(jsonb_build_object('task_name', $1::text, 'fairness_key', nullif($1::text, '-'), 'queue', $2::text,
				'priority', (i <= $3::integer)::integer)
			|| case when i % $4::integer > 0 then '{}' when $5::boolean then '{"max_attempts": 1}'
				else jsonb_build_object('resource_keys', array['api:' || $2::text || $1::text || i]) end)
		from generate_series(1, $6::integer) i), namespace => $7::text)`,
		key, queue, random.IntN(3), []int{1, 1, 7, tasks + 1, tasks + 1}[random.IntN(5)], random.IntN(2) == 0, tasks, q.NS)
}

// J1, J3, L17: polls whose transactions overlap neither fail nor wait, keep one row for each cursor, and give each tenant its share.
func TestJ3_OverlappingPolls(t *testing.T) {
	t.Parallel()
	const keys, backlog, steps, workers = "ab-", 250, 120, 4
	env, random := NewFairnessEnv(t), slow.Rand(t, 0)
	var sessions [workers]*pgx.Conn
	for i := range sessions {
		// The test runs one statement at a time, so a poll that waited for another would wait until this timeout.
		sessions[i] = env.Session(t, ReadCommitted, pgtest.RuntimeParam("lock_timeout", "5s"))
	}
	for round := range slow.Size(4, 60) {
		q := env.InNewNamespace(t)
		queues, served := []string{"default"}, []string{"default"}
		if round%2 == 1 {
			queues, served = []string{"default", "other"}, []string{"*"}
		}
		Exec(t, q.Pool, "select pgqueue.declare_scope('api:*', capacity => 1, namespace => $1::text)", q.NS)
		weights, weighted := map[string]int{}, random.IntN(2) == 0
		for key := range strings.SplitSeq(keys, "") {
			if weights[key] = 1; weighted && key != "-" {
				weights[key] += random.IntN(3)
				q.SetWeight(t, key, weights[key])
			}
			for _, queue := range queues {
				loadTenant(t, q, random, queue, key, backlog*weights[key])
			}
		}
		var leases [workers]uuid.UUID
		for i := range leases {
			leases[i] = Value[uuid.UUID](t, q.Pool, "select pgqueue.open_lease('w', '1 hour', queues => $1::text[], namespace => $2::text)",
				served, q.NS)
		}

		var open [workers]bool
		for step := range steps {
			q.Clock.Forward(t, time.Duration(random.IntN(12))*time.Millisecond)
			i := random.IntN(workers)
			if open[i] = !open[i]; !open[i] {
				Exec(t, sessions[i], "commit")
				continue
			}
			Exec(t, sessions[i], "begin")
			slots, prefetch := 1+random.IntN(4), random.IntN(2)*random.IntN(12)
			var got int
			err := sessions[i].QueryRow(t.Context(), `select count(id)
				from pgqueue.poll($1::text::uuid, $2::integer + $3::integer, prefetch => $3::integer, namespace => $4::text)`,
				leases[i].String(), slots, prefetch, q.NS).Scan(&got)
			if err != nil || got < slots {
				t.Fatalf("round %d, step %d: a poll for %d slots and %d more got %d tasks: %v", round, step, slots, prefetch, got, err)
			}
		}
		for i, session := range sessions {
			if open[i] {
				Exec(t, session, "commit")
			}
		}

		if n := Value[int](t, q.Pool, `select count(*) - count(distinct (queue, priority, task_names_hash, slot))
			from pgqueue.rotation where namespace = $1::text`, q.NS); n > 0 {
			t.Errorf("round %d: rotation has %d rows more than it has cursors", round, n)
		}
		for _, queue := range queues {
			wantEqualTurns(t, q, fmt.Sprintf("round %d, queue %s", round, queue), queue, weights, workers)
		}
	}
}

// wantEqualTurns checks that all tenants of a queue have had turns, and equally many except for the current rotation of each cursor.
func wantEqualTurns(t *testing.T, q FairnessEnv, what, queue string, weights map[string]int, cursors float64) {
	t.Helper()
	turns := map[string]float64{}
	for key, weight := range weights {
		turns[key] = Value[float64](t, q.Pool, `select count(*)::float8 from pgqueue.task
			where namespace = $1::text and queue = $2::text and name = $3::text and priority = 0 and status = 'RUNNING'`,
			q.NS, queue, key) / float64(weight)
	}
	if all := slices.Sorted(maps.Values(turns)); all[0] == 0 || all[len(all)-1]-all[0] > cursors {
		t.Errorf("%s: the tenants had %v turns", what, turns)
	}
}
