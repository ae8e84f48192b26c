package pgqueuetest_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// A statement is part of a randomly generated handler. Its run function returns a description of the branches that it took and the values
// that it saw.
type statement struct {
	text     string
	duration time.Duration // how long the statement is suspended in total if world.slow is set; concurrent waits overlap
	run      func(x *execution, name string) (string, error)
}

// A fault interrupts a handler once, at a named point.
type fault struct {
	point string
	crash bool // if true, the handler crashes at the point; if false, it calls Sleep there
}

// world holds a generated handler and simulates the external systems that it uses. Its state persists across the runs of the task.
type world struct {
	program statement
	fault   fault
	slow    bool // if true, sleeps and waits suspend the task; if false, they end immediately
	send    func(signal string)
	finish  func(step string, args []int) // ends the child tasks that the step spawned; does nothing if a real worker runs them

	mu      sync.Mutex
	points  map[string]bool
	effects map[string]string // step names by idempotency key
	calls   map[string]int    // the number of successful calls of each step's function, by step name
	healed  map[string]bool   // the names of the steps that have recovered from their simulated outage (see call)
	crashed bool
}

// execution is one run of the handler.
type execution struct {
	*world

	ctx  context.Context
	task *pgqueue.Task[int]
	dead bool
}

var errCrash = errors.New("simulated crash")

func (w *world) handle(ctx context.Context, task *pgqueue.Task[int]) error {
	x := &execution{world: w, ctx: ctx, task: task}
	trace, err := w.program.run(x, "")
	if err == nil {
		err = x.pass("end")
	}
	if err != nil {
		return err
	}
	return task.SetResult(trace)
}

// survive records that the handler has reached point, and simulates a crash by panicking if x.fault specifies a crash there. After that
// crash, it also panics in every other goroutine of the same run.
func (x *execution) survive(point string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.points[point] = true
	if x.fault == (fault{point, true}) && !x.crashed {
		x.crashed, x.dead = true, true
	}
	if x.dead {
		panic(errCrash)
	}
}

// pass marks a point between statements. If x.fault names that point, pass crashes the handler or calls Sleep.
func (x *execution) pass(point string) error {
	x.survive(point)
	if x.fault == (fault{point, false}) {
		return pgqueue.Sleep(x.ctx, x.task, "interruption", time.Minute)
	}
	return nil
}

func (x *execution) heal(name string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.healed[name] = true
}

// call runs a step that simulates a call to an external system. If outage is not nil, the step fails with that error until x.healed[name]
// is set. When the step succeeds, it records its side effect and returns result. It also sets x.healed[heals], so that the step named by
// heals stops failing.
func call[R any](x *execution, name string, result R, outage error, heals string) (R, error) {
	return pgqueue.Step(x.ctx, x.task, name, func(_ context.Context, key string) (R, error) {
		defer x.survive("inside " + name)
		x.mu.Lock()
		defer x.mu.Unlock()
		if outage != nil && !x.healed[name] {
			return result, outage
		}
		x.effects[key], x.healed[heals] = name, true
		x.calls[name]++
		return result, nil
	})
}

func (x *execution) length(d time.Duration) time.Duration {
	if x.slow {
		return d
	}
	return 0
}

func returning[R any](result R) statement {
	return statement{text: fmt.Sprintf("step[%T]", result), run: func(x *execution, name string) (string, error) {
		got, err := call(x, name, result, nil, "")
		if err == nil && fmt.Sprint(got) != fmt.Sprint(result) {
			err = pgqueue.Discard(fmt.Errorf("step %s returned %v instead of %v", name, got, result))
		}
		return fmt.Sprint(got), err
	}}
}

type receipt struct {
	ID    string `json:"id,omitempty"`
	Lines []struct{ Cents int64 }
	Tags  map[int]bool
}

var results = []statement{
	returning(true), returning(int64(math.MinInt64)), returning(uint64(math.MaxUint64)), returning(1e300), returning(float32(0.1)),
	returning("<é\u2028\"\\>"), returning([]byte{0, 255}), returning([2]string{"a"}), returning(map[string][]int{"bb": {1}, "a": nil}),
	returning(struct{}{}), returning((*receipt)(nil)), returning(&receipt{ID: "r", Tags: map[int]bool{-1: true}}), returning[any](nil),
	returning(time.Date(2030, 1, 2, 3, 4, 5, 6, time.UTC)), returning(time.Hour), returning(netip.MustParseAddr("2001:db8::1")),
	returning(new(big.Int).Lsh(big.NewInt(1), 200)), returning(json.Number("0.10")),
}

var errDeclined = errors.New("declined")

type statusError struct {
	Code  int
	Retry bool
}

func (e statusError) Error() string { return fmt.Sprint("status ", e.Code) }

// throttledError matches errDeclined through its Is method, without wrapping it.
type throttledError struct{}

func (throttledError) Error() string        { return "throttled" }
func (throttledError) Is(target error) bool { return errors.Is(errDeclined, target) }

var outages = []error{
	errDeclined, fmt.Errorf("charge: %w", errDeclined), errors.New("bad \x00\xff text"), statusError{503, true}, context.DeadlineExceeded, throttledError{},
	&fs.PathError{Op: "open", Path: "f", Err: syscall.ENOENT}, errors.Join(statusError{Code: 402}, errDeclined), pgqueue.Discard(errDeclined),
}

// classify inspects err as a handler might, with errors.Is, errors.AsType and StatusAfter, and returns the results as a string.
func classify(x *execution, err error) string {
	status, _ := errors.AsType[statusError](err)
	path := ""
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		path = e.Error()
	}
	return fmt.Sprint(errors.Is(err, errDeclined), errors.Is(err, context.DeadlineExceeded), errors.Is(err, fs.ErrNotExist),
		status.Code, status.Retry, path, x.task.StatusAfter(err) == pgqueue.Discarded)
}

// fallback returns a statement whose first step fails with the error outage. The statement then runs a fallback step, followed by the
// statement in the parameter "then". Once the handler has acted on the error, the first step is changed to succeed if it runs again. So if
// a later run wrongly repeats that step instead of replaying its stored error, the statement's result changes.
func fallback(outage error, then statement) statement {
	return statement{fmt.Sprintf("on %q {%s}", outage, then.text), then.duration, func(x *execution, name string) (string, error) {
		outage := outage
		// If this statement runs in a goroutine started by parallel (name then contains "/"), use an error that wraps errDeclined instead
		// of throttledError. throttledError matches errDeclined only through its Is method. Its stored copy therefore matches only if the
		// handler called errors.Is on the original before it was stored. classify makes that call, but a step in another goroutine can
		// store the error first. docs/guide/steps.md documents this limitation.
		if inGoroutine := strings.Contains(name, "/"); inGoroutine && errors.Is(outage, throttledError{}) {
			outage = fmt.Errorf("throttled: %w", errDeclined)
		}
		_, failure := call(x, name, 0, outage, "")
		if failure == nil {
			return "no fallback", nil
		}
		class := classify(x, failure)
		if err := x.pass("after " + name); err != nil {
			x.heal(name)
			return "", err
		}
		if _, err := call(x, name+" fallback", 0, nil, name); err != nil {
			return "", err
		}
		trace, err := then.run(x, name)
		return class + trace, err
	}}
}

// retried returns a statement whose first step fails once. After that failure, the statement runs a second step that simulates reporting
// the error. It then returns the error, formatted with verb (such as %w). Because the handler returns the first step's error, the next
// attempt must run the first step again instead of replaying its stored error.
func retried(verb string) statement {
	return statement{text: "retry with " + verb, run: func(x *execution, name string) (string, error) {
		_, failure := call(x, name, 0, errDeclined, "")
		if failure == nil {
			return "retried", nil
		}
		if _, err := call(x, name+" report", 0, nil, name); err != nil {
			return "", err
		}
		if err := x.pass("after " + name); err != nil {
			return "", err
		}
		return "", fmt.Errorf("giving up: "+verb, failure)
	}}
}

func sleep(d time.Duration) statement {
	return statement{fmt.Sprint("sleep ", d), d, func(x *execution, name string) (string, error) {
		return "slept", pgqueue.Sleep(x.ctx, x.task, name, x.length(d))
	}}
}

func timeout(d time.Duration) statement {
	return statement{fmt.Sprint("time out ", d), d, func(x *execution, name string) (string, error) {
		_, err := pgqueue.AwaitSignal[string](x.ctx, x.task, name, x.length(d))
		if errors.Is(err, pgqueue.ErrSignalTimeout) {
			return "timed out", nil
		}
		return "unexpected signal", err
	}}
}

var receive = statement{text: "receive", run: func(x *execution, name string) (string, error) {
	if !x.slow {
		x.send(name)
	}
	value, err := pgqueue.AwaitSignal[string](x.ctx, x.task, name, time.Hour)
	if pgqueue.IsSnooze(err) {
		x.send(name)
	}
	return value, err
}}

// reminders returns a statement that waits for a "yes" or "no" signal in a loop, and runs a reminder step after each timeout. Each wait has
// the timeout d. The "no" signal is sent after the given number of timeouts.
func reminders(timeouts int, d time.Duration) statement {
	return statement{fmt.Sprint(timeouts, " reminders ", d), time.Duration(timeouts) * d, func(x *execution, name string) (string, error) {
		for round := 0; ; round++ {
			wait := fmt.Sprint(name, " round ", round)
			if round == timeouts {
				x.send(name + " no")
			}
			signal, value, err := pgqueue.AwaitAnySignal[string](x.ctx, x.task, wait, x.length(d), name+" yes", name+" no")
			if !errors.Is(err, pgqueue.ErrSignalTimeout) {
				return fmt.Sprint(round, signal, value), err
			}
			if err := x.pass("after " + wait); err != nil {
				return "", err
			}
			if _, err := call(x, wait+" reminder", 0, nil, ""); err != nil {
				return "", err
			}
		}
	}}
}

func sequence(parts ...statement) (s statement) {
	for _, part := range parts {
		s.text, s.duration = s.text+part.text+"; ", s.duration+part.duration
	}
	s.run = func(x *execution, name string) (trace string, _ error) {
		for i, part := range parts {
			name := fmt.Sprintf("%s.%d", name, i)
			if err := x.pass("before " + name); err != nil {
				return "", err
			}
			seen, err := part.run(x, name)
			if err != nil {
				return "", err
			}
			trace += seen + ";"
		}
		return trace, nil
	}
	return s
}

func parallel(branches ...statement) (s statement) {
	for _, branch := range branches {
		s.text, s.duration = s.text+"go {"+branch.text+"} ", max(s.duration, branch.duration)
	}
	s.run = func(x *execution, name string) (string, error) {
		traces, errs := make([]string, len(branches)), make([]error, len(branches))
		var all sync.WaitGroup
		for i, branch := range branches {
			all.Go(func() {
				defer func() {
					if p := recover(); p != nil && p != any(errCrash) {
						panic(p)
					}
				}()
				traces[i], errs[i] = branch.run(x, fmt.Sprintf("%s/%d", name, i))
			})
		}
		all.Wait()
		x.survive("inside " + name)
		return strings.Join(traces, "|"), errors.Join(errs...)
	}
	return s
}

func generate(random *rand.Rand, depth int) statement {
	parts := make([]statement, 1+random.IntN(3))
	for i := range parts {
		kinds, d := 8, time.Duration(1+random.IntN(9))*time.Hour
		if depth > 0 {
			kinds = 13
		}
		switch random.IntN(kinds) {
		case 0, 1:
			parts[i] = results[random.IntN(len(results))]
		case 2:
			parts[i] = sleep(d)
		case 3:
			parts[i] = timeout(d)
		case 4:
			parts[i] = receive
		case 5:
			parts[i] = retried([]string{"%w", "%[1]v, caused by %[1]w"}[random.IntN(2)])
		case 6:
			parts[i] = reminders(random.IntN(3), d)
		case 7:
			parts[i] = families[random.IntN(len(families))]
		case 8, 9:
			parts[i] = fallback(outages[random.IntN(len(outages))], generate(random, depth-1))
		case 10:
			body := generate(random, depth-1)
			parts[i] = sequence(body, body) // simulates a loop with two iterations
		default:
			parts[i] = parallel(generate(random, depth-1), generate(random, depth-1))
		}
	}
	return sequence(parts...)
}
