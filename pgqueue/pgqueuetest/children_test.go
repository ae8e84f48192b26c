package pgqueuetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

var quote = pgqueue.Define("quote", pgqueue.TaskOptions[int]{})

// withChildren returns a script whose handler spawns n children (at most 3), and calls the argument "then" with them.
func withChildren(t *testing.T, n int, then func(s *script, children *pgqueue.Children[int]) error) *script {
	return newScript(t, nil, func(s *script) error {
		children, err := pgqueue.SpawnChildren[int](s.ctx, s.task, "quotes", quote.Requests([]int{1, 2, 3}[:n])...)
		if err != nil {
			return err
		}
		return then(s, children)
	}, pgqueue.WithMaxAttempts(2))
}

func describe(child pgqueue.Child[int]) string {
	return fmt.Sprint(child.Index, " ", child.Status, " ", child.Result, " ", kindOf(child.Err))
}

func kindOf(err error) string {
	for name, kind := range map[string]error{"timeout": pgqueue.ErrChildTimeout, "unsuccessful": pgqueue.ErrUnsuccessful} {
		if errors.Is(err, kind) {
			return name
		}
	}
	return fmt.Sprint(err)
}

// E14: once a wait for children has returned, it returns the same result in every later run of the handler, even after all children have
// succeeded.
func TestWaitsForChildrenKeepTheirOutcomes(t *testing.T) {
	var seen []string
	s := withChildren(t, 3, func(s *script, children *pgqueue.Children[int]) error {
		seen = nil
		for _, await := range []func(context.Context, time.Duration) (pgqueue.Child[int], error){children.AwaitFirst, children.AwaitFirstSuccess} {
			child, err := await(s.ctx, time.Hour)
			if pgqueue.IsSnooze(err) {
				return err
			}
			seen = append(seen, describe(child)+" "+kindOf(err))
		}
		for range 2 {
			all, err := children.AwaitAll(s.ctx, time.Hour)
			if pgqueue.IsSnooze(err) {
				return err
			}
			seen = append(seen, describe(all[0])+", "+describe(all[2])+" "+kindOf(err))
		}
		return s.sleep("pause")
	})
	if o := s.Run(); !o.Snoozed || o.Delay != time.Hour {
		t.Fatalf("%+v", o)
	}
	children := s.Children("quotes")
	if children[2].Name != "quote" || string(children[2].Payload) != "3" {
		t.Errorf("%+v", children[2])
	}
	for _, event := range []func(){
		func() { children[2].Fail("no stock") }, func() { children[1].Complete(20) }, func() { s.Advance(time.Hour) },
		func() { children[0].Complete(10) }, func() { children[2].Complete(30) },
	} {
		event()
		s.Run()
	}
	s.finish("SUCCESSFUL in 1: ")
	if want := []string{
		"2 FAILED 0 unsuccessful unsuccessful", "1 SUCCESSFUL 20 <nil> <nil>", "0 READY 0 timeout, 2 FAILED 0 unsuccessful timeout",
		"0 SUCCESSFUL 10 <nil>, 2 FAILED 0 unsuccessful unsuccessful",
	}; !slices.Equal(seen, want) {
		t.Errorf("got %q\nwant %q", seen, want)
	}
}

// E14: if AwaitAll has returned an error because a child failed, the parent's next attempt checks the children again, unless the handler
// has started another step since AwaitAll. In this test, the failed child is made to succeed before the parent's second attempt. The parent
// then succeeds, except in the case where its first attempt ran the step "refund".
func TestRetriedChild(t *testing.T) {
	for want, refunds := range map[string]bool{"SUCCESSFUL in 2: ship": false, "FAILED in 2: refund": true} {
		s := withChildren(t, 1, func(s *script, children *pgqueue.Children[int]) error {
			_, err := children.AwaitAll(s.ctx, time.Hour)
			switch {
			case err == nil:
				return s.step("ship")
			case refunds: // if err is a suspension instead of a failure, s.step must return without running "refund"
				return errors.Join(err, s.step("refund"))
			}
			return err
		})
		s.Run()
		s.Children("quotes")[0].Fail("no stock")
		if o := s.Run(); o.Snoozed || !strings.Contains(o.Err.Error(), "1 of 1 children") || !strings.Contains(o.Err.Error(), "no stock") {
			t.Errorf("%+v", o)
		}
		s.Children("quotes")[0].Complete(1)
		s.finish(want)
	}
}

// After a child has failed, the handler returns an error of its own instead of the error from AwaitAll. The parent's next attempt must
// still check the children again, and so succeed if the child has been retried successfully in the meantime.
func TestRetriedChildAfterOwnError(t *testing.T) {
	s := withChildren(t, 1, func(s *script, children *pgqueue.Children[int]) error {
		_, err := children.AwaitAll(s.ctx, time.Hour)
		if errors.Is(err, pgqueue.ErrUnsuccessful) {
			return errors.New("a quote is missing")
		}
		return err
	})
	s.Run()
	s.Children("quotes")[0].Fail("no stock")
	s.finish("FAILED in 2: ")
	s.Advance(2 * time.Hour)
	s.Children("quotes")[0].Complete(1)
	s.finish("SUCCESSFUL in 3: ")
	if want := []string{"quotes", "all of quotes"}; !slices.Equal(s.Steps(), want) {
		t.Errorf("steps %q", s.Steps())
	}
}

func TestFirstChildIsReturnedOnce(t *testing.T) {
	s := withChildren(t, 2, func(s *script, children *pgqueue.Children[int]) error {
		for range children.IDs {
			if _, err := children.AwaitFirst(s.ctx, time.Hour); err != nil {
				return err
			}
		}
		return nil
	})
	s.Run()
	s.Children("quotes")[0].Complete(1)
	if o := s.Run(); !errors.Is(o.Err, pgqueue.ErrInvalidArgument) {
		t.Errorf("%+v", o)
	}
}

func TestNoChildren(t *testing.T) {
	withChildren(t, 0, func(s *script, children *pgqueue.Children[int]) error {
		if _, err := children.AwaitFirst(s.ctx, time.Hour); !errors.Is(err, pgqueue.ErrUnsuccessful) {
			t.Errorf("AwaitFirst: %v", err)
		}
		_, err := children.AwaitAll(s.ctx, time.Hour)
		return err
	}).finish("SUCCESSFUL in 1: ")
}

func TestChildResultOfAnotherType(t *testing.T) {
	s := withChildren(t, 1, func(s *script, children *pgqueue.Children[int]) error {
		_, err := children.AwaitAll(s.ctx, time.Hour)
		return err
	})
	s.Run()
	s.Children("quotes")[0].Complete("text")
	if o := s.finish("FAILED in 2: "); !strings.Contains(o.Err.Error(), "decode the result of child") {
		t.Error(o.Err)
	}
}

// E12: SpawnChildren behaves like any other step. If it rejects a request, later runs of the handler get the same error. It creates no
// children if an earlier Sleep has suspended the task, or if the worker crashes before the step is stored.
func TestSpawnIsAStep(t *testing.T) {
	request := quote.Request(1, pgqueue.WithNoWait())
	newScript(t, nil, func(s *script) error {
		_, err := pgqueue.SpawnChildren[int](s.ctx, s.task, "quotes", request)
		if request.NoWait = false; !errors.Is(err, pgqueue.ErrInvalidArgument) {
			return err
		}
		if err := s.sleep("pause"); err != nil {
			_, err = pgqueue.SpawnChildren[int](s.ctx, s.task, "too early", request)
			if slices.Contains(s.Steps(), "too early") {
				t.Error("children were spawned after a suspension")
			}
			return err
		}
		return s.step("fallback")
	}).finish("SUCCESSFUL in 1: fallback")

	s := withChildren(t, 1, func(*script, *pgqueue.Children[int]) error { return nil })
	if o := s.Crash("quotes"); o.Status != pgqueue.Ready || s.Steps() != nil {
		t.Errorf("%+v, steps %q", o, s.Steps())
	}
	s.finish("SUCCESSFUL in 2: ")
}

func TestRunAfterTheLastAttemptAndAge(t *testing.T) {
	s := newScript(t, nil, func(*script) error { return errDeclined }, pgqueue.WithMaxAttempts(2))
	s.finish("FAILED in 2: ")
	created := s.task.CreatedAt
	s.Advance(time.Hour)
	s.finish("FAILED in 3: ")
	if s.task.MaxAttempts != 3 || created.Sub(s.task.CreatedAt) != time.Hour {
		t.Errorf("attempt 3 of %d, older by %s", s.task.MaxAttempts, created.Sub(s.task.CreatedAt))
	}
}

func TestDrainTimesOutChildrenLast(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	client, err := pgqueue.NewClient(t.Context(), pgqueuetest.New(t), pgqueue.Config{})
	if err != nil {
		t.Fatal(err)
	}
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, quote, func(_ context.Context, task *pgqueue.Task[int]) error {
		return task.SetResult(task.Args)
	})
	pgqueue.Handle(worker, approval, func(ctx context.Context, task *pgqueue.Task[int]) error {
		children, err := pgqueue.SpawnChildren[int](ctx, task, "quotes",
			quote.Request(1, pgqueue.WithDelay(time.Hour)), quote.Request(2, pgqueue.WithQueue("unserved")))
		if err != nil {
			return err
		}
		all, err := children.AwaitAll(ctx, time.Minute)
		if !errors.Is(err, pgqueue.ErrChildTimeout) {
			return err
		}
		return task.SetResult(describe(all[0]) + ", " + describe(all[1]))
	})
	if _, err := approval.Enqueue(t.Context(), client, 0); err != nil {
		t.Fatal(err)
	}
	o := pgqueuetest.DrainWith(t, worker, pgqueuetest.DrainOptions{TimeOutChildren: true})
	if len(o) != 3 || string(o[2].Result) != `"0 SUCCESSFUL 1 \u003cnil\u003e, 1 READY 0 timeout"` {
		t.Errorf("%+v", o)
	}
}
