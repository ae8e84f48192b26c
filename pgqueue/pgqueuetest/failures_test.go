package pgqueuetest_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/big"
	"net"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

// script is a test task that records each execution of a step by appending the step's name to calls. A step returns the errors in
// errs[name], one per execution, and succeeds once they are used up.
type script struct {
	*pgqueuetest.Task[int]

	t     *testing.T
	ctx   context.Context
	task  *pgqueue.Task[int]
	errs  map[string][]error
	calls []string
}

func newScript(t *testing.T, errs map[string][]error, handler func(s *script) error, options ...pgqueue.EnqueueOption) *script {
	s := &script{t: t, errs: errs}
	s.Task = pgqueuetest.NewTask(t, approval, func(ctx context.Context, task *pgqueue.Task[int]) error {
		s.ctx, s.task = ctx, task
		return handler(s)
	}, 0, options...)
	return s
}

func (s *script) step(name string) error {
	_, err := pgqueue.Step(s.ctx, s.task, name, func(context.Context, string) (_ bool, err error) {
		if s.calls = append(s.calls, name); len(s.errs[name]) > 0 {
			err, s.errs[name] = s.errs[name][0], s.errs[name][1:]
		}
		return true, err
	})
	return err
}

func (s *script) sleep(name string) error { return pgqueue.Sleep(s.ctx, s.task, name, time.Hour) }

// finish runs the task until it is settled, and returns the last outcome. want is the expected status, last attempt number and executed
// steps. For example, "SUCCESSFUL in 2: a a" means that the task succeeded in attempt 2 and that step a ran twice.
func (s *script) finish(want string) (o pgqueuetest.Outcome) {
	s.t.Helper()
	for range 50 {
		if o = s.Run(); o.Status != pgqueue.Ready {
			break
		}
		s.Advance(o.Delay)
	}
	if got := fmt.Sprintf("%s in %d: %s", o.Status, s.task.Attempt, strings.Join(s.calls, " ")); got != want {
		s.t.Errorf("%s (%v), want %s", got, o.Err, want)
	}
	return o
}

// E8: once its error is stored, a failed step runs again only if the handler returns that error. In every test case, steps a and b fail on
// their first execution.
func TestRetryAfterHandledErrors(t *testing.T) {
	once := []error{errDeclined}
	for want, handler := range map[string]func(s *script) error{
		// The handler handles the error of step a and returns that of step b, so only step b runs again.
		"SUCCESSFUL in 2: a c b b": func(s *script) error {
			if s.step("a") != nil {
				return errors.Join(s.step("c"), s.step("b"))
			}
			return nil
		},
		// The handler fails after the fallback c, which must not repeat step a.
		"SUCCESSFUL in 2: a c": func(s *script) error {
			if s.step("a") != nil && s.step("c") == nil && s.task.Attempt == 1 {
				return errDeclined
			}
			return nil
		},
		// Nor must a Snooze of the handler's own.
		"SUCCESSFUL in 1: a c": func(s *script) error {
			first := len(s.calls) == 0
			if s.step("a") != nil && s.step("c") == nil && first {
				return pgqueue.Snooze(time.Minute)
			}
			return nil
		},
		// Nor must an error that only quotes that of step a.
		"SUCCESSFUL in 2: a d": func(s *script) error {
			if err := s.step("a"); s.step("d") == nil && s.task.Attempt == 1 {
				return fmt.Errorf("mark as paid (%s): %w", err.Error(), net.ErrClosed)
			}
			return nil
		},
		"SUCCESSFUL in 1: a c a": func(s *script) error {
			if err := errors.Join(s.step("a"), s.step("c")); err != nil {
				return fmt.Errorf("%w: %w", pgqueue.Snooze(time.Minute), err)
			}
			return nil
		},
		"SUCCESSFUL in 2: a b c a b": func(s *script) error { return errors.Join(s.step("a"), s.step("b"), s.step("c")) },
		// No step depends on the error of step a, so the handler may replace it with its own.
		"SUCCESSFUL in 2: a a": func(s *script) error {
			if s.step("a") != nil {
				return errors.New("the upload failed")
			}
			return nil
		},
		// This handler calls all three steps before it checks their errors. Attempt 1 returns only the error of step b, so attempt 2 runs
		// step b again, and gets the stored error of step a without running that step. When the handler returns that stored error, step a
		// runs again immediately, without using a third attempt.
		"SUCCESSFUL in 2: b a c b a": func(s *script) error {
			for _, err := range []error{s.step("b"), s.step("a"), s.step("c")} {
				if err != nil {
					return err
				}
			}
			return nil
		},
	} {
		newScript(t, map[string][]error{"a": once, "b": once}, handler).finish(want)
	}
}

// E8: if the handler returns only a summary of its steps' errors, the attempt's error says which steps do not run again.
func TestErrorNamesStoredSteps(t *testing.T) {
	names, errs := strings.Fields("a b c d e f g"), map[string][]error{}
	for _, name := range names {
		errs[name] = []error{errDeclined}
	}
	summary := errors.New("some uploads failed")
	o := newScript(t, errs, func(s *script) (err error) {
		for _, name := range append(names, "report") {
			if s.step(name) != nil {
				err = summary
			}
		}
		return err
	}, pgqueue.WithMaxAttempts(2)).finish("FAILED in 2: a b c d e f g report")
	for _, want := range []string{`"a", "b", "c", "d", "e", 2 more`, "errors.Join", "pgqueue delete-step"} {
		if !errors.Is(o.Err, summary) || !strings.Contains(o.Err.Error(), want) {
			t.Errorf("%v, want %s in it", o.Err, want)
		}
	}
}

func TestStoredErrorOnTheLastAttempt(t *testing.T) {
	for want, wrap := range map[string]func(error) error{
		"FAILED in 1: a a": func(err error) error { return err }, "DISCARDED in 1: a": pgqueue.Discard,
	} {
		var predicted []pgqueue.TaskStatus
		o := newScript(t, map[string][]error{"a": {errDeclined, errDeclined}}, func(s *script) error {
			failure := wrap(s.step("a"))
			if err := s.sleep("pause"); err != nil {
				return err
			}
			if status := s.task.StatusAfter(failure); status != pgqueue.Ready {
				predicted = append(predicted, status)
			}
			return failure
		}, pgqueue.WithMaxAttempts(1)).finish(want)
		if len(predicted) != 1 || predicted[0] != o.Status {
			t.Errorf("%s: StatusAfter predicted the ends %v", want, predicted)
		}
	}
}

// E8: if errors.As asks for a type that cannot be restored from a step's stored error, the attempt fails. The step does not run again, and
// the handler does not take the other branch.
func TestErrorThatCannotBeRestored(t *testing.T) {
	refused := &net.OpError{Op: "dial", Addr: &net.TCPAddr{Port: 1}, Err: errDeclined}
	for _, c := range []struct {
		err    error
		target any
		want   string
	}{
		{refused, new(net.Error), "FAILED in 2: a"},
		{refused, new(*net.OpError), "FAILED in 2: a"},
		{privateError{token: "secret"}, new(privateError), "FAILED in 2: a"},
		{privateError{token: "refused"}, new(privateError), "SUCCESSFUL in 1: a matched"},
		{privateError{Status: 402}, new(privateError), "SUCCESSFUL in 1: a matched"},
		{refused, new(interface{ SQLState() string }), "SUCCESSFUL in 1: a other"},
	} {
		o := newScript(t, map[string][]error{"a": {c.err}}, func(s *script) error {
			next := "other"
			if errors.As(s.step("a"), c.target) {
				next = "matched"
			}
			if err := s.sleep("pause"); err != nil {
				return err
			}
			return s.step(next)
		}, pgqueue.WithMaxAttempts(2)).finish(c.want)
		if o.Status == pgqueue.Failed && !strings.Contains(o.Err.Error(), `step "a" cannot be restored as `+fmt.Sprintf("%T", c.target)[1:]) {
			t.Errorf("%T: %v", c.target, o.Err)
		}
	}
}

// E8: a handler that finishes in its first run restores nothing, so it may branch on any type.
func TestFallbackOnAnInterface(t *testing.T) {
	newScript(t, map[string][]error{"a": {context.DeadlineExceeded}}, func(s *script) error {
		if err := s.step("a"); !errors.As(err, new(net.Error)) {
			return err
		}
		return s.step("fallback")
	}).finish("SUCCESSFUL in 1: a fallback")
}

// E8: after a crash, errors.As cannot restore the timeout of step a. The step runs again if the handler returns its error, and whatever else
// the handler has concluded from the wrong answer is ignored.
func TestUnrestoredErrorAfterACrash(t *testing.T) {
	for want, permanent := range map[string]func(s *script, err error) error{
		"SUCCESSFUL in 2: a b b a": func(_ *script, err error) error { return pgqueue.Discard(err) },
		"FAILED in 2: a b b":       func(s *script, _ error) error { return s.step("refund") },
	} {
		s := newScript(t, map[string][]error{"a": {context.DeadlineExceeded}}, func(s *script) error {
			err := errors.Join(s.step("a"), s.step("b"))
			if err == nil || errors.As(err, new(net.Error)) {
				return err
			}
			return permanent(s, err)
		}, pgqueue.WithMaxAttempts(2))
		s.Crash("b")
		s.finish(want)
	}
}

// E8: a fallback has relied on a type that the handler's next version cannot restore, so returning the error does not repeat the step.
func TestUnrestoredErrorWithAFallback(t *testing.T) {
	type cardError struct{ privateError }
	before := func(err error) bool { return errors.As(err, new(cardError)) }
	declined := cardError{privateError{Status: 402}}
	after := func(err error) bool {
		type cardError struct{ error }
		return errors.As(err, new(cardError))
	}
	isDeclined := before
	newScript(t, map[string][]error{"card": {declined}}, func(s *script) error {
		if err := s.step("card"); !isDeclined(err) {
			return err
		}
		isDeclined = after
		return errors.Join(s.step("invoice"), s.sleep("pause"))
	}, pgqueue.WithMaxAttempts(2)).finish("FAILED in 2: card invoice")
}

// E8: a snooze records no error, so the steps that it does not repeat are logged.
func TestSnoozeLogsStoredSteps(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	newScript(t, map[string][]error{"a": {errDeclined}}, func(s *script) error {
		if errors.Join(s.step("a"), s.step("b")) != nil {
			return pgqueue.Snooze(time.Minute)
		}
		return nil
	}).Run()
	if !strings.Contains(logged.String(), `do not run again: "a"`) {
		t.Errorf("logged %q", logged.String())
	}
}

type privateError struct {
	Status int
	token  string
}

func (privateError) Error() string { return "refused" }

// E11: a step does not run if JSON would empty a struct in its result.
func TestResultTypeWithoutExportedFields(t *testing.T) {
	type quote struct{ cents int }
	type embedder struct{ quote }
	wantResultType(t, quote{990}, false)
	wantResultType(t, &embedder{quote{990}}, false)
	wantResultType(t, map[string][]quote{}, false)
	wantResultType(t, *big.NewInt(1), false) // only its pointer has MarshalJSON
	wantResultType(t, big.NewInt(1), true)
	wantResultType(t, time.Unix(0, 0), true)
	wantResultType(t, map[string]struct{}{"a": {}}, true)
	wantResultType(t, struct{ Nested quote }{}, false)
	wantResultType(t, struct{ Nested []*quote }{}, false)
	wantResultType(t, struct {
		Nested quote `json:"-"`
	}{}, true)
	wantResultType(t, pgconn.Result{CommandTag: pgconn.NewCommandTag("SELECT 1")}, true) // a third party declares the field
	wantResultType(t, url.URL{Host: "example.com"}, true)
	wantResultType(t, tree{{}}, true)
	wantResultType(t, &emptyMessage{sizeCache: 1}, true)
	wantResultType[any](t, nil, true)
	wantResultType[any](t, pgconn.NewCommandTag("SELECT 1"), true)
}

type tree []tree

// emptyMessage imitates google.protobuf.Empty, which many remote calls return.
type emptyMessage struct{ sizeCache int32 }

func (*emptyMessage) ProtoReflect() {}

func wantResultType[R any](t *testing.T, result R, accepted bool) {
	t.Helper()
	want := "FAILED in 1: "
	if accepted {
		want = "SUCCESSFUL in 1: a"
	}
	o := newScript(t, nil, func(s *script) error {
		_, err := pgqueue.Step(s.ctx, s.task, "a", func(context.Context, string) (R, error) {
			s.calls = append(s.calls, "a")
			return result, nil
		})
		if err != nil {
			return s.step("fallback")
		}
		return nil
	}, pgqueue.WithMaxAttempts(1)).finish(want)
	if errors.Is(o.Err, pgqueue.ErrInvalidArgument) == accepted {
		t.Errorf("%T: %v", result, o.Err)
	}
}

// E11: a result that cannot be stored ends the task.
func TestUnstorableResultEndsTheTask(t *testing.T) {
	for want, result := range map[string]any{
		"at most 1048576": make([]int, 400_000), `\u0000`: "a\x00", "unsupported type": func() {}, "cannot be read back": time.Second,
		"only unexported fields": struct{ cents int }{990},
	} {
		o := newScript(t, nil, func(s *script) error {
			_, err := pgqueue.Step(s.ctx, s.task, "a", func(context.Context, string) (r struct{ V any }, _ error) {
				s.calls = append(s.calls, "a")
				if _, stringer := result.(fmt.Stringer); !stringer {
					r.V = result
				}
				return r, nil
			})
			if stringer, ok := result.(fmt.Stringer); ok {
				_, err = pgqueue.Step(s.ctx, s.task, "b", func(context.Context, string) (fmt.Stringer, error) { return stringer, nil })
			}
			if err != nil {
				return s.step("fallback")
			}
			return nil
		}).finish("DISCARDED in 1: a")
		if o.Err == nil || !strings.Contains(o.Err.Error(), want) {
			t.Errorf("%v, want %q", o.Err, want)
		}
	}
}

// E10: if a handler combines a failure and the suspension error from Sleep with errors.Join, the failure takes precedence. The cases that
// want Ready are the combinations in which the task is still suspended or snoozed. For example, if fmt.Errorf wraps an ordinary error
// together with the suspension error, the ordinary error counts as a description of the suspension, not as a failure (see joinsFailure in
// package pgqueue).
func TestFailureWinsOverSuspension(t *testing.T) {
	for i, c := range []struct {
		outcome func(suspended error) error
		want    pgqueue.TaskStatus
	}{
		{func(e error) error { return errors.Join(e, pgqueue.Discard(nil)) }, pgqueue.Discarded},
		{func(e error) error { return fmt.Errorf("order: %w", errors.Join(errDeclined, errors.Join(e))) }, pgqueue.Failed},
		{func(e error) error { return fmt.Errorf("%w, %w", e, pgqueue.Discard(nil)) }, pgqueue.Discarded},
		{func(e error) error { return errors.New(e.Error()) }, pgqueue.Failed},
		{func(e error) error { return errors.Join(e, nil, e) }, pgqueue.Ready},
		{func(e error) error { return fmt.Errorf("%w: %w", errDeclined, e) }, pgqueue.Ready},
		{pgqueue.Discard, pgqueue.Ready},
		{func(error) error { return errors.Join(errDeclined, pgqueue.Snooze(time.Hour)) }, pgqueue.Ready},
	} {
		o := newScript(t, nil, func(s *script) error { return c.outcome(s.sleep("pause")) }, pgqueue.WithMaxAttempts(1)).Run()
		if o.Status != c.want || o.Snoozed != (c.want == pgqueue.Ready) || strings.Contains(o.Err.Error(), "with %w") != (i == 3) {
			t.Errorf("case %d: %+v, want %s", i, o, c.want)
		}
	}
}

func TestSuspensionMistakenForFailureStartsNoStep(t *testing.T) {
	inGoroutine := func(f func(string) error, name string) (err error) {
		var done sync.WaitGroup
		done.Go(func() { err = f(name) })
		done.Wait()
		return err
	}
	newScript(t, nil, func(s *script) error {
		if inGoroutine(s.sleep, "child") != nil {
			return s.step("refund")
		}
		if s.sleep("parent") != nil {
			return inGoroutine(s.step, "refund")
		}
		return s.step("ship")
	}).finish("SUCCESSFUL in 1: ship")
}

func TestCrash(t *testing.T) {
	handler := func(s *script) error {
		if s.step("card") != nil {
			return s.step("invoice")
		}
		return nil
	}
	s := newScript(t, map[string][]error{"card": {errDeclined}}, handler)
	if o := s.Crash("invoice"); o.Status != pgqueue.Ready || !errors.Is(o.Err, pgqueue.ErrLeaseLost) {
		t.Errorf("%+v", o)
	}
	s.finish("SUCCESSFUL in 2: card invoice invoice")

	// If the worker crashes before it stores the result of the step "card", the handler must not run the fallback step "invoice".
	s = newScript(t, nil, handler, pgqueue.WithMaxAttempts(1))
	if o := s.Crash("card"); o.Status != pgqueue.Lost || len(s.calls) != 1 {
		t.Errorf("%+v after %q", o, s.calls)
	}
}
