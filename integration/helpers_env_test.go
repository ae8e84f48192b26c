package integration_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
)

const (
	readCommitted  = "read committed"
	repeatableRead = "repeatable read"
	serializable   = "serializable"
)

var levels = []string{readCommitted, repeatableRead, serializable}

// atLevel sets the default isolation level of a session, overriding the database's default.
func atLevel(level string) pgtest.ConnOption {
	return pgtest.RuntimeParam("default_transaction_isolation", level)
}

// withStatementTimeout sets a statement timeout, so that a hanging statement fails before the test binary times out.
func withStatementTimeout() pgtest.ConnOption {
	return pgtest.RuntimeParam("statement_timeout", pgtest.StatementTimeout)
}

// waitTimeout is how long the tests wait for an expected event.
const waitTimeout = pgtest.WaitTimeout

// env is a namespace in a test's database. Subtests that share the database each get their own namespace from newNamespace.
type env struct {
	db   *pgtest.DB
	pool *pgxpool.Pool // its sessions use READ COMMITTED
	ns   string
	made *atomic.Int64
}

func newEnv(t testing.TB, options ...pgtest.Option) *env {
	t.Helper()
	db := pgtest.New(t, options...)
	e := &env{db: db, pool: db.Pool(t, atLevel(readCommitted), withStatementTimeout()), made: &atomic.Int64{}}
	return e.newNamespace()
}

// newNamespace returns an env for a new namespace in the same database.
func (e *env) newNamespace() *env {
	other := *e
	other.ns = fmt.Sprintf("ns%d", e.made.Add(1))
	return &other
}

// session opens a connection outside the pool, with the given default isolation level.
func (e *env) session(t testing.TB, level string, options ...pgtest.ConnOption) *pgx.Conn {
	t.Helper()
	return e.db.Conn(t, append([]pgtest.ConnOption{atLevel(level), withStatementTimeout()}, options...)...)
}

func ptr[T any](v T) *T { return &v }

type request = gen.EnqueueUniqueParams

// active returns an enqueue request for a task of type "send" with the given active key.
func (e *env) active(key string) request {
	return request{TaskName: "send", ActiveKey: &key, Namespace: &e.ns}
}

// window returns an enqueue request for a task of type "send" with the given window key.
func (e *env) window(key string, length time.Duration) request {
	return request{TaskName: "send", WindowKey: &key, WindowLength: &length, Namespace: &e.ns}
}

func enqueue(t testing.TB, db gen.DB, r request) gen.Receipt {
	t.Helper()
	receipt, err := gen.EnqueueUnique(t.Context(), db, r)
	if err != nil {
		t.Fatalf("enqueue_unique: %v", err)
	}
	return receipt
}

func tryEnqueue(t testing.TB, db gen.DB, r request) gen.Receipt {
	t.Helper()
	receipt, err := gen.TryEnqueueUnique(t.Context(), db, gen.TryEnqueueUniqueParams(r))
	if err != nil {
		t.Fatalf("try_enqueue_unique: %v", err)
	}
	return receipt
}

func (e *env) enqueue(t testing.TB, r request) gen.Receipt {
	t.Helper()
	return enqueue(t, e.pool, r)
}

// create enqueues a request and requires that it creates a task.
func (e *env) create(t testing.TB, r request) uuid.UUID {
	t.Helper()
	return wantCreated(t, e.enqueue(t, r))
}

func wantCreated(t testing.TB, r gen.Receipt) uuid.UUID {
	t.Helper()
	if r.Disposition != gen.DispositionCreated || r.DuplicateMatch != "" || r.TaskID == nil || r.ErrorCode != nil {
		t.Fatalf("the receipt is %s, want CREATED", show(r))
	}
	return *r.TaskID
}

func wantReused(t testing.TB, r gen.Receipt, id uuid.UUID, match gen.DuplicateMatch) {
	t.Helper()
	if r.Disposition != gen.DispositionReused || r.DuplicateMatch != match || r.TaskID == nil || *r.TaskID != id || r.ErrorCode != nil {
		t.Fatalf("the receipt is %s, want REUSED %s of %s", show(r), match, id)
	}
}

func show(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// wantError checks that err is a PostgreSQL error whose SQLSTATE equals state, and returns that error.
func wantError(t testing.TB, err error, state string) *pgconn.PgError {
	t.Helper()
	var failed *pgconn.PgError
	if !errors.As(err, &failed) || failed.Code != state {
		t.Fatalf("the error is %v, want SQLSTATE %s", err, state)
	}
	return failed
}

// wantEncodingError checks that err is the server's error for a string that contains NUL or invalid UTF-8. That is normally 22021
// (character_not_in_repertoire). In the simple query protocol, a NUL terminates the query string early, which causes 08P01
// (protocol_violation) instead.
func wantEncodingError(t testing.TB, err error) {
	t.Helper()
	var failed *pgconn.PgError
	if !errors.As(err, &failed) || failed.Code != "22021" && failed.Code != "08P01" {
		t.Fatalf("the error is %v, want SQLSTATE 22021 or 08P01", err)
	}
}

// wantRace checks that err is the serialization failure (40001) that an enqueue raises when it loses a race for a key. The JSON in the
// error's detail must have the given cause.
func wantRace(t testing.TB, err error, cause string) *pgconn.PgError {
	t.Helper()
	failed := wantError(t, err, "40001")
	if failed.ConstraintName != "unique_enqueue_race" {
		t.Fatalf("the constraint of %v is %q, want unique_enqueue_race", failed, failed.ConstraintName)
	}
	if got := member(t, []byte(failed.Detail), "cause"); got != cause {
		t.Fatalf("the cause of %v is %q, want %q", failed, got, cause)
	}
	return failed
}

// wantRejection checks that the receipt reports a rejected enqueue with the given error code.
func wantRejection(t testing.TB, r gen.Receipt, code string) {
	t.Helper()
	if r.ErrorCode == nil || *r.ErrorCode != code || r.ErrorMessage == nil || r.TaskID != nil || r.Disposition != "" {
		t.Fatalf("the receipt is %s, want a refusal %s", show(r), code)
	}
}

// member reads a text member of a JSON object.
func member(t testing.TB, object []byte, name string) string {
	t.Helper()
	var members map[string]any
	if err := json.Unmarshal(object, &members); err != nil {
		t.Fatalf("%q is no JSON object: %v", object, err)
	}
	text, _ := members[name].(string)
	return text
}

// exec runs a SQL statement and fails the test if it returns an error.
func exec(t testing.TB, db gen.DB, sql string, args ...any) {
	t.Helper()
	if _, err := db.Exec(t.Context(), sql, args...); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
}

// value reads the single value of a query.
func value[T any](t testing.TB, db gen.DB, sql string, args ...any) T {
	t.Helper()
	rows, err := db.Query(t.Context(), sql, args...)
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	v, err := pgx.CollectExactlyOneRow(rows, pgx.RowTo[T])
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return v
}

// tasks counts the tasks of the namespace.
func (e *env) tasks(t testing.TB) int {
	t.Helper()
	return value[int](t, e.pool, "select count(*) from pgqueue.task where namespace = $1::text", e.ns)
}

// rows counts the namespace's rows in the tables task, unique_lock and unique_window, which an enqueue writes to.
func (e *env) rows(t testing.TB) int {
	t.Helper()
	return value[int](t, e.pool, `select (select count(*) from pgqueue.task where namespace = $1::text)
		+ (select count(*) from pgqueue.unique_lock where namespace = $1::text)
		+ (select count(*) from pgqueue.unique_window where namespace = $1::text)`, e.ns)
}

// task reads one task.
func (e *env) task(t testing.TB, id uuid.UUID) gen.TaskView {
	t.Helper()
	found, err := gen.GetTask(t.Context(), e.pool, gen.GetTaskParams{TaskID: id, Namespace: &e.ns})
	if err != nil || len(found) != 1 {
		t.Fatalf("get_task %s: %d rows, %v", id, len(found), err)
	}
	return found[0]
}

// keyHolder returns the task ID in the namespace's unique_lock row, which records the holder of an active key. It returns the zero UUID if
// there is no such row. The namespace must not have more than one.
func (e *env) keyHolder(t testing.TB) uuid.UUID {
	t.Helper()
	text := value[string](t, e.pool,
		"select coalesce((select task_id from pgqueue.unique_lock where namespace = $1::text), $2::uuid)::text", e.ns, uuid.Nil.String())
	return uuid.MustParse(text)
}

// enqueueResult is the result of an enqueue that ran concurrently with the test.
type enqueueResult struct {
	receipt gen.Receipt
	err     error
}

// startBlockedEnqueue starts an enqueue and returns once it waits for a lock. The channel receives its result.
func (e *env) startBlockedEnqueue(t testing.TB, conn *pgx.Conn, r request) <-chan enqueueResult {
	t.Helper()
	done := make(chan enqueueResult, 1)
	ctx := t.Context()
	go func() {
		receipt, err := gen.EnqueueUnique(ctx, conn, r)
		done <- enqueueResult{receipt, err}
	}()
	pgtest.WaitBlocked(t, e.pool, conn.PgConn().PID())
	return done
}

// wait returns the next value from done. It fails the test if none arrives within waitTimeout.
func wait[T any](t testing.TB, done <-chan T) T {
	t.Helper()
	select {
	case got := <-done:
		return got
	case <-time.After(waitTimeout):
		t.Fatal("the call does not end")
		panic("unreachable")
	}
}

// checkInvariants fails the test if the database contains inconsistent rows, such as a RUNNING task without a lease. It runs both the query
// in checkInvariantsIn and pgqueue.check_invariants.
func checkInvariants(t testing.TB, db gen.DB) {
	t.Helper()
	checkInvariantsIn(t, db, nil)
}

// checkNamespace is like checkInvariants, but runs pgqueue.check_invariants only on e's namespace. This is faster in a database with many
// namespaces.
func (e *env) checkNamespace(t testing.TB) {
	t.Helper()
	checkInvariantsIn(t, e.pool, &e.ns)
}

func checkInvariantsIn(t testing.TB, db gen.DB, namespace *string) {
	t.Helper()
	rows, err := db.Query(context.WithoutCancel(t.Context()), `
		select format('two pending tasks of one key: %s, %s', namespace, array_agg(id)) as broken
		from pgqueue.task t where lock_key is not null and status in ('READY', 'RUNNING') and not exists (
			select from pgqueue.unique_lock l where l.namespace = t.namespace and l.key = t.lock_key and t.id = any (l.beside))
			and (status = 'READY' and expires_at <= run_after) is not true -- X3
		group by namespace, lock_key having count(*) > 1
		union all
		select format('pending task %s, %s neither holds its key, which points to %s, nor stands beside it', t.namespace, t.id, coalesce(l.task_id::text, 'nothing'))
		from pgqueue.task t left join pgqueue.unique_lock l on l.namespace = t.namespace and l.key = t.lock_key
		where t.lock_key is not null and t.status in ('READY', 'RUNNING') and (t.id = any (l.task_id || l.beside)) is not true
			and (t.status = 'READY' and t.expires_at <= t.run_after) is not true
		union all
		select format('the lock row %s points to pending task %s, %s of another key', l.key, t.namespace, t.id)
		from pgqueue.unique_lock l join pgqueue.task t on t.namespace = l.namespace and t.id = l.task_id
		where t.status in ('READY', 'RUNNING') and t.lock_key is distinct from l.key
		union all
		select format('task %s, %s is %s and claimable = %s, and waits for %s', namespace, id, status, claimable, coalesce(waits_for, 'nothing'))
		from pgqueue.task where claimable <> (status = 'READY' and waits_for is null) or status = 'RUNNING' and waits_for is not null
		union all
		select format('task %s, %s is RUNNING without a lease', namespace, id)
		from pgqueue.task where status = 'RUNNING' and lease_id is null
		union all
		select format('task %s, %s is %s, finished at %s', namespace, id, status, coalesce(finished_at::text, 'null'))
		from pgqueue.task where (status in ('READY', 'RUNNING')) <> (finished_at is null)`)
	if err != nil {
		t.Fatalf("invariants: %v", err)
	}
	broken, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		t.Fatalf("invariants: %v", err)
	}
	if len(broken) > 0 {
		t.Errorf("broken invariants:\n  %s", strings.Join(broken, "\n  "))
	}
	violations, err := gen.CheckInvariants(context.WithoutCancel(t.Context()), db, gen.CheckInvariantsParams{Namespace: namespace})
	if err != nil || len(violations) > 0 {
		t.Errorf("check_invariants: %s, %v", show(violations), err)
	}
}

// eventually polls until reached() returns true. If that takes longer than waitTimeout, it fails the test with the message from
// otherwise(). The interval grows with the time already waited, so that a long wait does not take CPU time from the parallel tests.
func eventually(t *testing.T, reached func() bool, otherwise func() string) {
	t.Helper()
	for start := time.Now(); !reached(); time.Sleep(min(5*time.Millisecond+time.Since(start)/8, 100*time.Millisecond)) {
		if time.Since(start) > waitTimeout {
			t.Fatal(otherwise())
		}
	}
}
