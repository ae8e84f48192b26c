package feature_test

import (
	"slices"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// J1: each fairness key gets one turn per round, for every claim size. This includes keys that are prefixes of each other, and keys that
// equal the markers used in the column task.lane ("k", "l", "t" and "u"; see _lane).
func TestJ1_AdjacentKeys(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withAndWithoutWeights(t, func(t *testing.T, base FairnessEnv) {
		round := []string{"a", "a ", "aa", "k", "l", "t", "u", "ü", "none"}
		for size := 1; size <= 2*len(round)+1; size++ {
			q := base.InNewNamespace(t)
			Exec(t, q.Pool, `select count(*) from pgqueue.enqueue_many((
				select jsonb_agg(jsonb_build_object('task_name', 'x', 'payload', k, 'fairness_key', nullif(k, 'none')))
				from unnest($1::text[]) k, generate_series(1, 3)), namespace => $2::text)`, round, q.NS)
			var got []string
			for range 3*len(round)/size + 1 {
				for _, task := range q.ClaimMany(t, q.Pool, q.Worker, size) {
					got = append(got, string(task.Payload[1:len(task.Payload)-1]))
				}
			}
			if !slices.Equal(got, slices.Repeat(round, 3)) {
				t.Errorf("claims of %d started %q", size, got)
			}
		}
	})
}

// J5: if the clock is set back, a task that was due when it was enqueued is not claimed until it is due again.
func TestJ5_ClockSetBack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withAndWithoutWeights(t, func(t *testing.T, q FairnessEnv) {
		q.Load(t, "b", 1)
		q.Load(t, "a-", 1)
		q.Clock.Stop(t, Noon)
		q.WantTurns(t, q.Pool, "b", 9)
	})
}

// J3: each fairness key's turn costs one index probe, even if a concurrent claim has locked the key's first task.
func TestJ3_OneProbePerTurn(t *testing.T) {
	q := NewFairnessEnv(t, pgtest.Alone())
	const keys = "abcdefghijklmnopqrstuvwxyz"
	q.Load(t, keys, 2)
	for _, conn := range []gen.DB{q.Session(t, ReadCommitted), q.Session(t, ReadCommitted)} {
		const probes = "select pg_stat_get_xact_numscans('pgqueue.task_claim_idx'::regclass)"
		Exec(t, conn, "begin")
		before := Value[int](t, conn, probes)
		q.WantTurns(t, conn, keys, len(keys))
		if n := Value[int](t, conn, probes) - before; n > len(keys)+5 {
			t.Errorf("%d turns took %d probes", len(keys), n)
		}
	}
}
