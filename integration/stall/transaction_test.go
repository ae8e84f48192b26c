package stall_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/integration/scenario"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// A21: a transaction that stays open after a pgqueue call blocks only other calls that need the same keys, tasks or leases. This holds even
// if its call raced with another transaction's commit.
func TestA21_OpenTransaction(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRig(t)
	writers := slices.DeleteFunc(scenario.All(t, r.other), func(s scenario.Scenario) bool { return !s.Writes })
	for _, s := range sample(t, writers, 1) {
		t.Run(s.Name, func(t *testing.T) {
			var sites []string
			t.Run("alone", func(t *testing.T) {
				c := r.begin(t, s, readCommitted)
				exec(t, r.stalled, "set local stall.site = '*'")
				exec(t, r.stalled, c.Fill(s.Call))
				sites = r.sites
				c.check(t)
			})
			for _, site := range sites {
				t.Run("race in "+site, func(t *testing.T) {
					c := r.begin(t, s, readCommitted)
					c.check(t, c.raceAt(t, site))
				})
			}
			t.Run("old snapshot", func(t *testing.T) {
				c := r.begin(t, s, repeatableRead)
				c.rival(t)
				_, err := r.stalled.Exec(t.Context(), c.Fill(s.Call))
				c.check(t, err)
			})
			t.Run("beside a worker", func(t *testing.T) { r.begin(t, s, readCommitted).checkRunningWorker(t) })
		})
	}
}

// rig holds the database and the sessions that all test cases share. Each case has its own namespace.
type rig struct {
	db      *pgtest.DB
	stalled *pgx.Conn
	other   *pgx.Conn // has a lock_timeout, so it gets an error if the stalled session blocks it
	pool    *pgxpool.Pool
	sites   []string // the row-locking statements that the stalled session has run; see testdata/pause.sql
}

func newRig(t *testing.T) *rig {
	t.Helper()
	r := &rig{db: newDatabase(t, readCommitted)}
	exec(t, r.db.Conn(t), scenario.Fixture+pauseSQL)
	r.pool = r.db.DirectPool(t)
	// In raceAt, the stalled session waits for an advisory lock of the other session, which may in turn wait briefly for a row that the
	// stalled session has locked. A long deadlock_timeout keeps PostgreSQL from reporting that as a deadlock.
	patient := pgtest.RuntimeParam("deadlock_timeout", "1h")
	r.other = r.db.Conn(t, patient, pgtest.RuntimeParam("lock_timeout", "2s"))
	r.stalled = r.db.Conn(t, patient, pgtest.RuntimeParam("statement_timeout", pgtest.StatementTimeout), pgtest.Configure(func(config *pgxpool.Config) {
		config.ConnConfig.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) {
			if site, ok := strings.CutPrefix(notice.Message, "site "); ok && !slices.Contains(r.sites, site) {
				r.sites = append(r.sites, site)
			}
		}
	}))
	return r
}

// openCase is one run of a scenario, in its own namespace and with an open transaction on the connection rig.stalled.
type openCase struct {
	*rig
	scenario.Scenario
	scenario.Names
}

func (r *rig) begin(t *testing.T, s scenario.Scenario, level string) *openCase {
	t.Helper()
	r.sites = nil
	c := &openCase{r, s, values[scenario.Names](t, r.other, "select scenario.fixture($1::text, $2::boolean)", newNamespace(), s.Tuned)[0]}
	exec(t, r.stalled, "begin isolation level "+level+"; select 1")
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		_, other := r.other.Exec(ctx, "reset scenario.ahead; select pg_advisory_unlock_all()")
		_, stalled := r.stalled.Exec(ctx, "rollback; reset stall.site")
		if err := errors.Join(other, stalled); err != nil {
			t.Error(err)
		}
	})
	return c
}

// end returns the statement that ends the scenario's transaction. Grants are rolled back, because they would affect later cases.
func (c *openCase) end() string {
	if strings.HasPrefix(c.Name, "grant_") {
		return "rollback"
	}
	return "commit"
}

func hasCode(err error, codes ...string) bool {
	var failed *pgconn.PgError
	return errors.As(err, &failed) && slices.Contains(codes, failed.Code)
}

// raceAt runs the scenario's call and pauses it at site, a statement that locks rows (see testdata/pause.sql). The pause is after the
// statement has taken its snapshot and before it locks a row. Meanwhile, c.rival commits changes in the other session. raceAt then resumes
// the call and returns its error.
func (c *openCase) raceAt(t *testing.T, site string) error {
	t.Helper()
	exec(t, c.other, "select pg_advisory_lock(1)")
	exec(t, c.stalled, "select set_config('stall.site', $1::text, false)", site)
	done := make(chan error, 1)
	go func() {
		_, err := c.stalled.Exec(context.WithoutCancel(t.Context()), c.Fill(c.Call))
		done <- err
	}()
	func() {
		defer exec(t, c.other, "select pg_advisory_unlock(1)")
		pgtest.WaitBlocked(t, c.other, c.stalled.PgConn().PID())
		c.rival(t)
	}()
	return <-done
}

// rival competes with the stalled call: in the other session, it changes as many tasks as it can by completing, retrying, waking and
// claiming them. Afterwards, the tasks that were claimable are running under the fixture's lease {healthy}.
func (c *openCase) rival(t *testing.T) {
	t.Helper()
	for _, step := range []string{
		`select pgqueue.renew_lease('{late}', '{ns}')`,
		`select pgqueue.claim('{lease}', '{spare}', namespace => '{ns}')`,
		`select pgqueue.complete(id, lease_number, namespace => '{ns}') from pgqueue.task_view
			where namespace = '{ns}' and lease_id = '{healthy}' and status = 'RUNNING'`,
		`select pgqueue.retry('{failed}', namespace => '{ns}')`,
		`select pgqueue.run_schedules(namespace => '{ns}')`,
		`select pgqueue.wake_step('{ns}', 1)`,
		`select pgqueue.claim('{healthy}', '{*}', 100, namespace => '{ns}')`,
	} {
		// A statement may fail because the stalled call has already locked a row that the statement needs, or has changed the task or lease
		// that the statement uses.
		_, err := c.other.Exec(t.Context(), "set local lock_timeout = '20ms'; "+c.Fill(step))
		if err != nil && !hasCode(err, "55P03", "PQ008", "PQ009") {
			t.Fatalf("%s: %v", step, err)
		}
	}
}

// check verifies that other work proceeds while the stalled transaction is open, and then ends that transaction. If the stalled call raced
// with c.rival, pass the call's error as raced. If that is one of the errors that a race may cause, check does nothing. Any other error
// fails the test.
func (c *openCase) check(t *testing.T, raced ...error) {
	t.Helper()
	if err := errors.Join(raced...); hasCode(err, "40001", "PQ008", "PQ009") {
		return // the error aborted the transaction and released its locks
	} else if err != nil {
		t.Fatalf("%s: %v", c.Call, err)
	}
	c.checkHealthyWorker(t)
	c.checkNewWork(t)
	c.checkMaintenance(t)
	exec(t, c.stalled, c.end())
	exec(t, c.other, c.Fill("select pgqueue.wake_step('{ns}', 10)"))
	checkInvariants(t, c.other, c.Names["ns"])
}

// want runs a query in the session c.other. The query must return true without waiting for the stalled session.
func (c *openCase) want(t *testing.T, what, query string) {
	t.Helper()
	var ok *bool
	if err := c.other.QueryRow(t.Context(), c.Fill(query), pgx.QueryExecModeSimpleProtocol).Scan(&ok); err != nil {
		t.Errorf("%s: %v", what, err)
	} else if ok == nil || !*ok {
		t.Errorf("%s: did not happen", what)
	}
}

// checkHealthyWorker verifies that the stalled transaction does not keep another worker from renewing its lease and completing its tasks.
// In the SQL below, {healthy} is a placeholder that c.Fill replaces with that worker's lease ID. The check skips a task if the stalled call
// both received the task's ID as an argument and updated its row, because the call is allowed to keep such a row locked.
func (c *openCase) checkHealthyWorker(t *testing.T) {
	t.Helper()
	c.want(t, "heartbeat", `select (pgqueue.renew_lease('{healthy}', '{ns}')).renewed`)
	c.want(t, "heartbeat of a lease that was renewed late", `select count(pgqueue.renew_lease(id, '{ns}')) <= 1
		from pgqueue.lease where namespace = '{ns}' and id = '{late}' and expires_at > now()`)
	versions := c.Fill(`select id || ' ' || ctid from pgqueue.task_live where namespace = '{ns}' and lease_id = '{healthy}' and status = 'RUNNING'`)
	unchanged := values[string](t, c.stalled, versions)
	for _, version := range values[string](t, c.other, versions) {
		id, _, _ := strings.Cut(version, " ")
		if slices.Contains(unchanged, version) || !strings.Contains(c.Fill(c.Call), id) {
			c.want(t, "outcome of a healthy worker", fmt.Sprintf(
				`select pgqueue.complete(id, lease_number, namespace => '{ns}') = 'OK' from pgqueue.get_task('%s', '{ns}')`, id))
		}
	}
}

// checkNewWork verifies that unrelated tasks can be enqueued, claimed and completed in the queues that the stalled call may have used.
func (c *openCase) checkNewWork(t *testing.T) {
	t.Helper()
	c.want(t, "idle claim", `select count(*) = 0
		from pgqueue.claim(pgqueue.open_lease('idle', task_names => '{none}', namespace => '{ns}'), '{idle,unknown,paused}', 1, '1 day', '{ns}')`)
	c.want(t, "idle poll", `select count(id) = 0
		from pgqueue.poll(pgqueue.open_lease('idle', queues => '{idle,unknown,paused,shared}', task_names => '{none}', namespace => '{ns}'),
			1, '1 day', namespace => '{ns}')`)
	c.want(t, "enqueue", `select count(*) = 4 from pgqueue.enqueue_many('[
		{"task_name": "other", "queue": "shared"},
		{"task_name": "other", "queue": "shared", "active_key": "k", "window_key": "k", "window_length": "1 hour"},
		{"task_name": "other", "queue": "shared", "resource_keys": ["other"]},
		{"task_name": "other", "queue": "fair", "fairness_key": "a"}]', namespace => '{ns}')`)
	c.want(t, "enqueue for a contended key", `select scenario.add('{ns}', '{"resource_keys": ["new"]}') is not null`)
	c.want(t, "claim", `select count(*) filter (where name = 'other') = 4 from pgqueue.claim('{healthy}', '{shared,fair}', 100, '0', '{ns}')`)
	c.want(t, "outcomes", `select bool_and(pgqueue.complete(id, lease_number, namespace => '{ns}') = 'OK')
		from pgqueue.task_view where namespace = '{ns}' and name = 'other'`)
}

// checkMaintenance verifies that each kind of maintenance still makes progress. It creates work for each kind, and advances the clock until
// the stalled session's lease has expired.
func (c *openCase) checkMaintenance(t *testing.T) {
	t.Helper()
	for _, step := range []string{
		`select scenario.start('{ns}', pgqueue.open_lease('crashed', namespace => '{ns}'), '{"task_name": "crashed"}')`,
		`select pgqueue.declare_scope('hourly', rate => 1, per => '30 minutes', namespace => '{ns}')`,
		`select scenario.start('{ns}', '{healthy}', '{"task_name": "limited", "resource_keys": ["hourly"]}') from generate_series(1, 2)`,
		`select pgqueue.declare_schedule('other', '{"task_name": "scheduled"}', every => '30 minutes', namespace => '{ns}')`,
		`select pgqueue.set_retention('1 minute', task_name => 'other', namespace => '{ns}')`,
		`select pgqueue.open_group('{"task_name": "sealed"}', '{ns}')`,
		`select scenario.add('{ns}', '{"task_name": "member", "active_key": "k"}')`,
		`select scenario.add('{ns}', jsonb_build_object('task_name', 'member', 'active_key', 'k', 'group_id', id)),
			pgqueue.seal_group(id, namespace => '{ns}') from pgqueue.task_view where namespace = '{ns}' and name = 'sealed'`,
		`select pgqueue.discard(id, '{ns}') from pgqueue.task_view where namespace = '{ns}' and name = 'member'`,
		`set scenario.ahead = '1 hour'`,
		`select pgqueue.reap_lost(namespace => '{ns}')`,
		`select pgqueue.wake_step('{ns}')`,
		`select pgqueue.run_schedules(namespace => '{ns}')`,
		`select pgqueue.archive_step('{ns}')`,
		`select pgqueue.prune_step('{ns}')`,
	} {
		exec(t, c.other, c.Fill(step))
	}
	const of = ` from pgqueue.task_view where namespace = '{ns}' and `
	c.want(t, "reclaiming", `select status = 'READY'`+of+`name = 'crashed'`)
	c.want(t, "waking", `select count(waits_for) = 0 and count(*) = 2`+of+`name = 'limited'`)
	c.want(t, "release of a group", `select waits_for is null`+of+`name = 'sealed'`)
	c.want(t, "schedule", `select count(*) = 1`+of+`name = 'scheduled'`)
	c.want(t, "archiving and pruning", `select count(*) = 0`+of+`name = 'other'`)
	spare := c.Fill(`select status::text` + of + `metadata = '"spare"'`)
	if values[string](t, c.stalled, spare)[0] == "RUNNING" && !strings.HasPrefix(c.Name, "close_lease") {
		c.want(t, "reclaiming another task of the stalled lease", `select status = 'READY'`+of+`metadata = '"spare"'`)
	}
}
