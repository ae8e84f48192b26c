package model_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
)

// seams replaces the clock and the ID generator with deterministic versions. _now reads the session setting model.now, which is sent with
// every call. IDs keep their time prefix but take the rest from random(), so that setseed makes ties in the claim order repeatable.
const seams = `
	create or replace function pgqueue._now() returns timestamptz language sql volatile as $$
		select current_setting('model.now')::timestamptz $$;
	create or replace function pgqueue._new_id(p_time timestamptz) returns uuid language sql volatile as $$
		select (lpad(to_hex((extract(epoch from p_time) * 1000)::bigint), 12, '0') || '7' || left(md5(random()::text), 19))::uuid $$`

// tasksFunction wraps task_view in a function, because Citus rejects a query that reads the view directly and also calls explain_task.
const tasksFunction = `create function public.tasks() returns setof pgqueue.task_view language plpgsql stable as $$
	begin return query select * from pgqueue.task_view where namespace = '` + namespace + `'; end $$`

const prepareView = `prepare tasks as select to_json(r) from (
	select id, name, queue, status, priority, attempt, max_attempts, run_after, finished_at, lease_number, active_key, payload,
		metadata, resource_keys, result, policy -> 'timeout' as timeoutms, waits_for, %s
	from public.tasks() v) r`

// explainColumns is the SQL for the columns that come from explain_task: a task's wait reason, and the task that superseded it. It calls
// explain_task only for tasks that can have a value that the model checks.
const explainColumns = `case when waits_for like 'task %' or status = 'READY' and waits_for ~ '^(member|group) '
	then (select e.waits_for from pgqueue.explain_task(v.id) e) end as explained,
	case when status = 'DISCARDED' and active_key is not null
	then (select e.superseded_by from pgqueue.explain_task(v.id) e) end as superseded_by`

const (
	ready      = "READY"
	running    = "RUNNING"
	successful = "SUCCESSFUL"
	failed     = "FAILED"
	lost       = "LOST"
	discarded  = "DISCARDED"
)

func isPending(status string) bool { return status == ready || status == running }

// row is a task as task_view or claim returns it.
type row struct {
	ID, Name, Queue, Status                        string
	Priority, Attempt, Metadata, Result, TimeoutMs int
	Payload                                        payload
	Explained                                      []string
	Fence                                          int64
	Expiry                                         expiry

	MaxAttempts  int       `json:"max_attempts"`
	RunAfter     time.Time `json:"run_after"`
	FinishedAt   time.Time `json:"finished_at"`
	LeaseNumber  int       `json:"lease_number"`
	ActiveKey    string    `json:"active_key"`
	ResourceKeys []string  `json:"resource_keys"`
	WaitsFor     string    `json:"waits_for"`
	SupersededBy string    `json:"superseded_by"`
}

// reason finds the task's first wait reason of the given kind (task, member, group, sequence or key) and returns the text after the kind.
// For example, reason("key") returns "r:1" for "key r:1". It returns "" if there is no such reason.
func (r *row) reason(kind string) string {
	if r == nil {
		return ""
	}
	for _, reason := range append([]string{r.WaitsFor}, r.Explained...) {
		if rest, ok := strings.CutPrefix(reason, kind+" "); ok {
			return rest
		}
	}
	return ""
}

// view holds the rows of task_view, keyed by task ID.
type view map[string]*row

// status returns the status of a task, or "" if the task has been deleted.
func (v view) status(id string) string {
	if r := v[id]; r != nil {
		return r.Status
	}
	return ""
}

type receipt struct {
	Disposition string
	TaskID      string `json:"task_id"`
	Match       string `json:"duplicate_match"`
	ErrorCode   string `json:"error_code"`
}

type memberResult struct {
	TaskID string `json:"task_id"`
	Status string
	Result int
}

// response is what a call returned: JSON rows, or an error.
type response struct {
	rows          []string
	code, message string
}

func decode[T any](a response) []T {
	values := make([]T, len(a.rows))
	for i, encoded := range a.rows {
		if encoded != "" {
			must(json.Unmarshal([]byte(encoded), &values[i]))
		}
	}
	return values
}

// session is one connection. It sends several statements per round trip.
type session struct {
	ctx  context.Context
	conn *pgx.Conn
}

// send runs the statements and returns one response for each that is a query or a DELETE.
func (s session) send(statements string) ([]response, error) {
	results, err := s.conn.PgConn().Exec(s.ctx, statements).ReadAll()
	var responses []response
	for _, result := range results {
		if result.CommandTag.Select() || result.CommandTag.Delete() {
			var a response
			for _, values := range result.Rows {
				a.rows = append(a.rows, string(values[0]))
			}
			responses = append(responses, a)
		}
	}
	return responses, err
}

// query runs the statements and returns the last result. It panics on an error.
func (s session) query(statements string) response {
	responses, err := s.send(statements)
	must(err)
	if len(responses) == 0 {
		return response{}
	}
	return responses[len(responses)-1]
}

// rejection turns a server error into a response.
func rejection(err error) response {
	var server *pgconn.PgError
	if !errors.As(err, &server) {
		panic(err)
	}
	return response{code: server.Code, message: server.Message}
}

// setClock returns SQL that resets the session's settings and then sets the clock that pgqueue._now reads.
func setClock(now time.Time) string { return "reset all; set model.now = " + literal(now) + "; " }

// database holds the connections to a test's database, which is reused for all histories of that test.
type database struct {
	session
	others []session
	owner  session // for DDL
	// currentSchema is false if the -model.schema flag installed a schema from before explain_task was added. Such a schema also lacks the
	// function arguments that were added in the same version as explain_task.
	currentSchema bool
	histories     int
	decoded       map[string]*row
}

func newDatabase(t *testing.T, otherSessions int) *database {
	var db *pgtest.DB
	if *schemaFile == "" {
		db = pgtest.New(t)
	} else {
		db = pgtest.Empty(t)
		script, err := os.ReadFile(*schemaFile)
		must(err)
		session{t.Context(), db.Conn(t)}.query(string(script))
	}
	owner := session{t.Context(), db.Conn(t)}
	owner.query(seams)
	owner.query(tasksFunction)
	option := pgtest.RuntimeParam("plan_cache_mode", "force_generic_plan") // planning would dominate on tables this small
	if os.Getenv(pgtest.CitusURLEnv) != "" {                               // bypass the Citus coordinator, which the integration tests cover
		option = pgtest.OnNode(decode[gen.NodeAddress](owner.query("select to_json(n) from pgqueue.namespace_node() n"))[0])
	}
	connect := func() session {
		return session{t.Context(), db.Conn(t, option, pgtest.RuntimeParam("default_transaction_isolation", readCommitted))}
	}
	d := &database{session: connect(), owner: owner}
	for range otherSessions {
		d.others = append(d.others, connect())
	}
	d.currentSchema = decode[bool](d.query("select to_json(to_regproc('pgqueue.explain_task') is not null)"))[0]
	explained := "null"
	if d.currentSchema {
		explained = explainColumns
	}
	if *schemaFile == "" {
		explained += expiryColumn
	}
	for _, s := range d.sessions() {
		s.query(fmt.Sprintf(prepareView, explained))
	}
	return d
}

func (d *database) sessions() []session { return append([]session{d.session}, d.others...) }

// reset empties the database for the next history.
func (d *database) reset(now time.Time) {
	for i, s := range d.sessions() {
		if s.conn.PgConn().TxStatus() != 'I' {
			s.query("rollback")
		}
		s.query(fmt.Sprintf("%sselect setseed(0.%d)", setClock(now), i))
	}
	d.query(newCall("delete_namespace", args{"force": true, "namespace": namespace}).sql())
	d.query("delete from pgqueue.lease") // open leases survive delete_namespace, and the next history would reuse their IDs
	if *schemaFile == "" {               // the audit log survives delete_namespace too
		d.query("delete from pgqueue.audit_task; delete from pgqueue.audit_part")
	}
	if d.histories++; d.histories%50 == 0 {
		tables := d.query("select 'pgqueue.' || quote_ident(tablename) from pg_tables where schemaname = 'pgqueue'")
		d.owner.query("vacuum " + strings.Join(tables.rows, ", "))
	}
	d.decoded = map[string]*row{}
}

// view decodes the result of the prepared statement "tasks". Decoded rows are cached, so an unchanged row yields the same pointer.
func (d *database) view(a response) view {
	v := make(view, len(a.rows))
	for _, encoded := range a.rows {
		r := d.decoded[encoded]
		if r == nil {
			must(json.Unmarshal([]byte(encoded), &r))
			d.decoded[encoded] = r
		}
		v[r.ID] = r
	}
	return v
}

func (d *database) groupResults(id string) []memberResult {
	return decode[memberResult](d.query(newCall("group_results", args{"group_id": id}).sql()))
}

// checkInvariants runs check_invariants and returns whether it reported a dependency cycle. Any other violation fails the test, with one
// exception: a task that waits for a free resource key is an error only if maintained is true. Advancing the clock can free a key, and its
// waiting tasks are then not woken until maintenance runs.
func (d *database) checkInvariants(maintained bool) (cycle bool) {
	for _, violation := range d.query(newCall("check_invariants", args{"namespace": namespace}).sql()).rows {
		switch {
		case strings.Contains(violation, "no task waits for itself through others"):
			cycle = true
		case maintained || !strings.Contains(violation, "no task waits for a resource key that is free"):
			differ("check_invariants", "%s", violation)
		}
	}
	return cycle
}

// must panics if err is not nil. It is for errors in the test code, as opposed to differences between the model and the database.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
