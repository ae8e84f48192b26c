package interleave

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/integration/pgtest"
)

const pollInterval = 2 * time.Millisecond

// runner executes one Order, that is, one interleaving of the sessions' steps.
type runner struct {
	t       testing.TB
	ctx     context.Context
	state   *State
	conns   map[string]*pgx.Conn // the connection of each step's session, by step name
	steps   map[string]Step
	pending []*pending // blocked steps, in the order of their start
}

// pending is a step that has been started, and whose result has not been checked yet.
type pending struct {
	at     At
	conn   *pgx.Conn
	result chan Result
}

// RunOrder runs one order of a spec at one isolation level, in a database of its own. Most tests should call Run instead.
func RunOrder(t testing.TB, spec Spec, order Order, level Isolation) {
	t.Helper()
	db := pgtest.New(t, spec.Database...)
	ctx, cancel := context.WithCancel(t.Context())
	r := &runner{
		t: t, ctx: ctx, conns: map[string]*pgx.Conn{}, steps: map[string]Step{},
		state: &State{
			DB: db, Conn: db.Conn(t, pgtest.RuntimeParam("application_name", "interleave")),
			Isolation: level, Results: map[string]Result{},
		},
	}
	// No step may outlive the test, even after a failure, so cancel the blocked ones and wait for them.
	defer func() {
		cancel()
		for _, p := range r.pending {
			<-p.result
		}
	}()
	for _, statement := range spec.Setup {
		r.prepare(r.state.Conn, "setup", statement)
	}
	for _, session := range spec.Sessions {
		r.open(session, level)
	}
	for _, at := range order.Steps {
		r.step(at)
	}
	for _, after := range []func(testing.TB, *State){spec.After, order.After} {
		if after != nil {
			after(t, r.state)
		}
	}
}

func (r *runner) prepare(conn *pgx.Conn, who, statement string) {
	r.t.Helper()
	if _, err := conn.Exec(r.ctx, statement); err != nil {
		r.t.Fatalf("interleave: %s: %s: %v", who, statement, err)
	}
}

func (r *runner) open(session Session, level Isolation) {
	r.t.Helper()
	options := []pgtest.ConnOption{pgtest.RuntimeParam("application_name", session.Name)}
	if session.Isolation != Default {
		level = session.Isolation
	}
	if level != Default {
		options = append(options, pgtest.RuntimeParam("default_transaction_isolation", string(level)))
	}
	for name, value := range session.Settings {
		options = append(options, pgtest.RuntimeParam(name, value))
	}
	conn := r.state.DB.Conn(r.t, options...)
	for _, statement := range session.Setup {
		r.prepare(conn, "session "+session.Name, statement)
	}
	for _, step := range session.Steps {
		r.conns[step.Name], r.steps[step.Name] = conn, step
	}
}

func (r *runner) step(at At) {
	r.t.Helper()
	p := r.start(at)
	r.pending = append(r.pending, p)
	if at.Blocks {
		r.awaitBlocked(p)
	} else {
		r.awaitDone(p)
	}
	for _, name := range at.Unblocks {
		i := slices.IndexFunc(r.pending, func(p *pending) bool { return p.at.Step == name })
		r.awaitUnblocked(r.pending[i], at.Step)
	}
	// All other pending steps must still be blocked. There is no need to wait before checking: if this step had released a lock, the server
	// would already have granted that lock to the step waiting for it.
	for _, other := range slices.Clone(r.pending) {
		if other != p {
			r.awaitBlocked(other)
		}
	}
}

func (r *runner) start(at At) *pending {
	p := &pending{at: at, conn: r.conns[at.Step], result: make(chan Result, 1)}
	step := r.steps[at.Step]
	go func() {
		// Always send a result, even if Do calls t.FailNow, which exits the goroutine.
		result := Result{Err: errors.New("the step ended without returning")}
		defer func() { p.result <- result }()
		result = perform(r.ctx, p.conn, step)
	}()
	return p
}

func perform(ctx context.Context, conn *pgx.Conn, step Step) Result {
	var result Result
	if step.Do != nil {
		result.Err = step.Do(ctx, conn)
	} else {
		result.Rows, result.Tag, result.Err = query(ctx, conn, step)
	}
	var failed *pgconn.PgError
	if errors.As(result.Err, &failed) {
		result.SQLState = failed.Code
	}
	return result
}

// query runs the step's SQL, and returns its rows in the format of At.Rows and its command tag. It requests the server's text format, so
// that it works for columns of every type.
func query(ctx context.Context, conn *pgx.Conn, step Step) ([]string, string, error) {
	rows, err := conn.Query(ctx, step.SQL, append([]any{pgx.QueryResultFormats{pgx.TextFormatCode}}, step.Args...)...)
	if err != nil {
		return nil, "", err
	}
	defer rows.Close()
	texts := []string{}
	for rows.Next() {
		var columns []string
		for _, raw := range rows.RawValues() {
			if raw == nil {
				columns = append(columns, "NULL")
			} else {
				columns = append(columns, string(raw))
			}
		}
		texts = append(texts, strings.Join(columns, "|"))
	}
	return texts, rows.CommandTag().String(), rows.Err()
}

// awaitBlocked waits until the step is blocked on a lock. It fails the test if the step finishes instead, or after pgtest.WaitTimeout.
func (r *runner) awaitBlocked(p *pending) {
	r.t.Helper()
	for deadline := time.Now().Add(pgtest.WaitTimeout); ; {
		select {
		case result := <-p.result:
			r.forget(p)
			r.t.Fatalf("interleave: step %s ended instead of being blocked: %s\n%s", p.at.Step, result, r.activity())
		case <-time.After(pollInterval):
		}
		if r.inspect(p).Blocked {
			return
		}
		if time.Now().After(deadline) {
			r.t.Fatalf("interleave: step %s is neither blocked nor done\n%s", p.at.Step, r.activity())
		}
	}
}

// awaitDone waits until the step has finished, and checks its result. It fails the test if the step waits for a lock for longer than its
// At.Patience. No other step runs meanwhile, so only the server can end such a wait, through the deadlock detector or lock_timeout.
func (r *runner) awaitDone(p *pending) {
	r.t.Helper()
	maxBlocked := p.at.Patience
	if maxBlocked == 0 {
		maxBlocked = pgtest.WaitTimeout
	}
	begin := time.Now()
	var blockedSince time.Time
	for {
		select {
		case result := <-p.result:
			r.finish(p, result)
			return
		case <-time.After(pollInterval):
		}
		switch {
		case !r.inspect(p).Blocked:
			blockedSince = time.Time{}
		case blockedSince.IsZero():
			blockedSince = time.Now()
		case time.Since(blockedSince) > maxBlocked:
			r.t.Fatalf("interleave: step %s blocks and should not\n%s", p.at.Step, r.activity())
		}
		if time.Since(begin) > pgtest.WaitTimeout+maxBlocked {
			r.t.Fatalf("interleave: step %s does not end\n%s", p.at.Step, r.activity())
		}
	}
}

// awaitUnblocked waits for a blocked step to finish, and checks its result. The parameter by names the step that should have unblocked it,
// for the failure message.
func (r *runner) awaitUnblocked(p *pending, by string) {
	r.t.Helper()
	timer := time.NewTimer(pgtest.WaitTimeout)
	defer timer.Stop()
	select {
	case result := <-p.result:
		r.finish(p, result)
	case <-timer.C:
		r.t.Fatalf("interleave: step %s is still blocked after %s\n%s", p.at.Step, by, r.activity())
	}
}

func (r *runner) inspect(p *pending) pgtest.Backend {
	r.t.Helper()
	found, err := pgtest.Look(r.ctx, r.state.Conn, p.conn.PgConn().PID())
	if err != nil {
		r.t.Fatalf("interleave: look at step %s: %v", p.at.Step, err)
	}
	return found
}

func (r *runner) activity() string { return pgtest.Activity(r.ctx, r.state.Conn) }

func (r *runner) forget(p *pending) {
	r.pending = slices.DeleteFunc(r.pending, func(other *pending) bool { return other == p })
}

// finish removes a step from r.pending, records its result, and compares the result with the one that the step's entry in the Order (p.at)
// expects. A mismatch ends the test, because any failures of later steps would only be consequences of this one.
func (r *runner) finish(p *pending, result Result) {
	r.t.Helper()
	r.forget(p)
	r.state.Results[p.at.Step] = result
	level := r.state.Isolation
	state, rows := p.at.Error, p.at.Rows
	if special, found := p.at.ErrorAt[level]; found {
		state = special
	}
	if special, found := p.at.RowsAt[level]; found {
		rows = special
	}
	switch {
	case state == "" && result.Err != nil, state != result.SQLState:
		r.t.Fatalf("interleave: step %s: %s; want SQLSTATE %q", p.at.Step, result, state)
	case state == "" && rows != nil && !slices.Equal(rows, result.Rows):
		r.t.Fatalf("interleave: step %s: %s; want rows %q", p.at.Step, result, rows)
	case state == "" && p.at.Tag != "" && p.at.Tag != result.Tag:
		r.t.Fatalf("interleave: step %s: %s; want tag %q", p.at.Step, result, p.at.Tag)
	}
}

func (r Result) String() string {
	if r.Err != nil {
		return fmt.Sprintf("error %v", r.Err)
	}
	return fmt.Sprintf("rows %q, tag %q", r.Rows, r.Tag)
}
