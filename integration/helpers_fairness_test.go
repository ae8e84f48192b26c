package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
)

// fairnessEnv is a namespace with a stopped clock, for tests of fairness keys. Each task's name is its one-letter fairness key, or "-" if
// it has no key.
type fairnessEnv struct {
	*env
	clock  clock
	worker uuid.UUID
	// If weighted is set, inNewNamespace sets a fairness weight for a key that no task uses. Claims skip the handling of weights in a
	// namespace that has none, so this makes them run that code without changing the expected order.
	weighted bool
}

func newFairnessEnv(t *testing.T, options ...pgtest.Option) fairnessEnv {
	t.Helper()
	e, c := newClockEnv(t, options...)
	c.stop(t, noon)
	return fairnessEnv{env: e, clock: c, worker: e.lease(t, 24*time.Hour)}
}

// withAndWithoutWeights runs test twice: in a namespace without fairness weights, and in one that has a weight for an unused key.
func withAndWithoutWeights(t *testing.T, test func(*testing.T, fairnessEnv)) {
	t.Helper()
	for name, weighted := range map[string]bool{"no weights": false, "weights": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newFairnessEnv(t)
			q.weighted = weighted
			test(t, q.inNewNamespace(t))
		})
	}
}

// inNewNamespace returns another namespace of the same database.
func (q fairnessEnv) inNewNamespace(t *testing.T) fairnessEnv {
	t.Helper()
	q.env = q.newNamespace()
	q.worker = q.lease(t, 24*time.Hour)
	if q.weighted {
		q.setWeight(t, "unused", 2)
	}
	return q
}

// load enqueues n tasks for each character of keys, with that character as their task name and fairness key. For "-", the tasks have no
// fairness key. Each element of fields is an extra JSON member for every item, such as `"priority": 1`.
func (q fairnessEnv) load(t *testing.T, keys string, n int, fields ...string) {
	t.Helper()
	exec(t, q.pool, `select count(*) from pgqueue.enqueue_many((
		select jsonb_agg(jsonb_build_object('task_name', k, 'fairness_key', nullif(k, '-'), 'payload', i) || $3::text::jsonb order by k, i)
		from string_to_table($1::text, null) k, generate_series(1, $2::integer) i), namespace => $4::text)`,
		keys, n, "{"+strings.Join(fields, ",")+"}", q.ns)
	q.clock.forward(t, time.Millisecond)
}

func (q fairnessEnv) setWeight(t *testing.T, key string, weight int) {
	t.Helper()
	if err := gen.SetFairnessWeight(t.Context(), q.pool, gen.SetFairnessWeightParams{Key: key, Weight: &weight, Namespace: &q.ns}); err != nil {
		t.Fatal(err)
	}
}

// handling returns a copy of q with a new lease that claims only the named task types.
func (q fairnessEnv) handling(t *testing.T, names ...string) fairnessEnv {
	t.Helper()
	var err error
	q.worker, err = gen.OpenLease(t.Context(), q.pool, gen.OpenLeaseParams{Worker: "w", TaskNames: names, Length: new(time.Hour), Namespace: &q.ns})
	if err != nil {
		t.Fatal(err)
	}
	return q
}

// turns calls claim once for each of sizes, asking for that many tasks. It returns the names of the claimed tasks in order, concatenated,
// such as "abab".
func (q fairnessEnv) turns(t *testing.T, db gen.DB, sizes ...int) string {
	t.Helper()
	var names strings.Builder
	for _, size := range sizes {
		for _, task := range q.claimMany(t, db, q.worker, size) {
			names.WriteString(task.Name)
		}
	}
	return names.String()
}

func (q fairnessEnv) wantTurns(t *testing.T, db gen.DB, want string, sizes ...int) {
	t.Helper()
	if got := q.turns(t, db, sizes...); got != want {
		t.Fatalf("claims of %v started %q, want %q", sizes, got, want)
	}
}
