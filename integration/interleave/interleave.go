// Package interleave runs the steps of several database sessions in given orders, like PostgreSQL's isolation tester. An order states which
// step must block and which later step unblocks it. Blocking is read from the server's lock table and never inferred from timing, so tests
// need no sleeps.
//
//	interleave.Run(t, interleave.Spec{
//		Setup:    []string{"create table public.t (id int primary key)"},
//		Sessions: []interleave.Session{
//			{Name: "a", Setup: []string{"begin"}, Steps: []interleave.Step{
//				{Name: "a insert", SQL: "insert into public.t values (1)"}, {Name: "a commit", SQL: "commit"}}},
//			{Name: "b", Steps: []interleave.Step{{Name: "b insert", SQL: "insert into public.t values (1)"}}},
//		},
//		Orders: []interleave.Order{{Steps: []interleave.At{
//			{Step: "a insert"},
//			{Step: "b insert", Blocks: true, Error: "23505"},
//			{Step: "a commit", Unblocks: []string{"b insert"}},
//		}}},
//	})
package interleave

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/integration/pgtest"
)

// Isolation is a transaction isolation level, spelled as in SQL.
type Isolation string

// The isolation levels. Default keeps the database's setting.
const (
	Default        Isolation = ""
	ReadCommitted  Isolation = "read committed"
	RepeatableRead Isolation = "repeatable read"
	Serializable   Isolation = "serializable"
)

// AllLevels lists every isolation level, for Spec.Isolations.
var AllLevels = []Isolation{ReadCommitted, RepeatableRead, Serializable}

// Spec is a set of sessions and the orders to run their steps in. Each order runs in a database of its own.
type Spec struct {
	// Setup runs once in each database, before the sessions exist.
	Setup []string
	// Sessions are real connections with an empty search_path.
	Sessions []Session
	// Orders are the interleavings to run, each as a subtest.
	Orders []Order
	// Isolations lists the levels at which all orders run, once per level. A session that sets its own Isolation keeps that level.
	Isolations []Isolation
	// Database holds the options for each order's database.
	Database []pgtest.Option
	// After runs after the last step of every order, before that order's own After.
	After func(t testing.TB, state *State)
}

// Session is one connection and its steps.
type Session struct {
	Name string
	// Isolation becomes default_transaction_isolation of the session.
	Isolation Isolation
	// Settings are PostgreSQL parameters for the session, such as deadlock_timeout.
	Settings map[string]string
	// Setup has the statements that the session runs before any step, for example "begin".
	Setup []string
	Steps []Step
}

// Step is one action of a session: an SQL statement or, if it needs several statements, a Go function.
type Step struct {
	Name string // unique in the whole Spec
	SQL  string
	Args []any
	// Do, if set, runs instead of SQL, on the session's connection. The SQLSTATE of the error that it returns is compared with At.Error.
	Do func(ctx context.Context, conn *pgx.Conn) error
}

// Order is one interleaving.
type Order struct {
	// Name is the subtest's name. It defaults to the names of the steps.
	Name  string
	Steps []At
	// After runs when all steps are done.
	After func(t testing.TB, state *State)
}

// At is one entry of an Order. It names the step to run and states the result that the step must have in that order.
type At struct {
	Step string
	// Blocks means that the step must wait for a lock. Its result is checked when a later step names it in Unblocks.
	Blocks bool
	// Unblocks names the blocked steps that must finish because of this one.
	Unblocks []string
	// Error is the SQLSTATE that the step must fail with; empty means success.
	Error string
	// ErrorAt overrides Error at the given isolation levels. An empty string means that the step must succeed at that level.
	ErrorAt map[Isolation]string
	// Rows are the rows that SQL must return, as text with "|" between columns and "NULL" for NULL. Nil checks nothing.
	Rows []string
	// RowsAt overrides Rows at the given isolation levels.
	RowsAt map[Isolation][]string
	// Tag is the command tag that the step's SQL must return, such as "UPDATE 0". If it is empty, the tag is not checked.
	Tag string
	// Patience is how long a step without Blocks may wait for a lock before the test fails. It is for waits that the server ends, for
	// example through lock_timeout. Zero means pgtest.WaitTimeout.
	Patience time.Duration
}

// Result is the outcome of a step.
type Result struct {
	Rows     []string
	Tag      string
	Err      error
	SQLState string
}

// State is passed to the After functions.
type State struct {
	DB *pgtest.DB
	// Conn is a connection outside of the sessions.
	Conn *pgx.Conn
	// Isolation is the isolation level of this run. It is Default if Spec.Isolations is empty.
	Isolation Isolation
	// Results of the steps by name.
	Results map[string]Result
}

// Run runs each of the spec's orders at each of its isolation levels, as parallel subtests.
func Run(t *testing.T, spec Spec) {
	t.Helper()
	if err := spec.check(); err != nil {
		t.Fatalf("interleave: %v", err)
	}
	levels := spec.Isolations
	if len(levels) == 0 {
		levels = []Isolation{Default}
	}
	for _, level := range levels {
		for _, order := range spec.Orders {
			name := order.name()
			if level != Default {
				name = string(level) + "/" + name
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				RunOrder(t, spec, order, level)
			})
		}
	}
}

func (o Order) name() string {
	if o.Name != "" {
		return o.Name
	}
	names := make([]string, len(o.Steps))
	for i, at := range o.Steps {
		names[i] = at.Step
	}
	return strings.Join(names, ", ")
}

// check validates the spec, so that a mistake in a test is not taken for server behavior.
func (s Spec) check() error {
	known := map[string]string{}
	for _, session := range s.Sessions {
		for _, step := range session.Steps {
			if _, twice := known[step.Name]; twice || step.Name == "" {
				return fmt.Errorf("session %s: the step name %q is empty or not unique", session.Name, step.Name)
			}
			if (step.SQL == "") == (step.Do == nil) {
				return fmt.Errorf("step %s needs either SQL or Do", step.Name)
			}
			known[step.Name] = session.Name
		}
	}
	if len(s.Orders) == 0 {
		return errors.New("no orders")
	}
	for _, order := range s.Orders {
		if err := order.check(known); err != nil {
			return fmt.Errorf("order %s: %w", order.name(), err)
		}
	}
	return nil
}

func (o Order) check(sessionOf map[string]string) error {
	done, blocked := map[string]bool{}, map[string]string{} // blocked maps a session to its blocked step
	for _, at := range o.Steps {
		session, known := sessionOf[at.Step]
		switch {
		case !known:
			return fmt.Errorf("no step is named %q", at.Step)
		case done[at.Step]:
			return fmt.Errorf("step %s comes twice", at.Step)
		case blocked[session] != "":
			return fmt.Errorf("step %s comes while its session is blocked in %s", at.Step, blocked[session])
		}
		done[at.Step] = true
		if at.Blocks {
			blocked[session] = at.Step
		}
		for _, name := range at.Unblocks {
			if blocked[sessionOf[name]] != name || name == at.Step {
				return fmt.Errorf("step %s unblocks %q, which is not blocked there", at.Step, name)
			}
			delete(blocked, sessionOf[name])
		}
	}
	for _, name := range blocked {
		return fmt.Errorf("nothing unblocks step %s", name)
	}
	return nil
}
