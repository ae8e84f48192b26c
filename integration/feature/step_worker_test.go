package feature_test

import (
	"context"
	"errors"
	"flag"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var signalRaces = flag.Int("signal-races", 36, "tasks in TestE5_SignalRaces")

func TestE2_RetrySkipsSavedSteps(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t, pgtest.Private())
	h.Exec(t, "create table public.effect (attempt integer)")
	var keys, progress []string
	w := h.NewWorker(func(c *pgqueue.WorkerConfig) { c.Concurrency = 1 })
	pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
		failAt := func(attempt int) error {
			if task.Attempt == attempt {
				return pgqueue.RetryAfter(0, nil)
			}
			return nil
		}
		progress = append(progress, string(task.Progress()))
		if err := task.SetProgress(ctx, task.Attempt); err != nil {
			return err
		}
		written, err := pgqueue.StepTx(ctx, task, "write", func(ctx context.Context, tx pgx.Tx) (int, error) {
			_, err := tx.Exec(ctx, "insert into public.effect values ($1)", task.Attempt)
			return task.Attempt, errors.Join(err, failAt(1))
		})
		if err != nil {
			return err
		}
		charging, cancel := context.WithCancel(ctx)
		defer cancel()
		charge := func(_ context.Context, key string) (int, error) {
			keys = append(keys, key)
			cancel() // the step's result must be saved even though its context is cancelled
			return task.Attempt, failAt(2)
		}
		charged, err := pgqueue.Step(charging, task, "charge", charge)
		if err != nil {
			return err
		}
		for _, name := range []string{"charge", "", "a\x00"} {
			if _, err := pgqueue.Step(ctx, task, name, charge); !errors.Is(err, pgqueue.ErrInvalidArgument) {
				t.Errorf("name %q: %v", name, err)
			}
		}
		return errors.Join(failAt(3), task.SetResult([]int{written, charged}))
	})
	stop := StartWorker(t, w)
	done := h.AwaitStatus(t, h.EnqueueJob(t, 1), pgqueue.Successful)
	stop()
	effects := Value[string](t, h.DB.Conn(t), "select array_agg(attempt)::text from public.effect")
	if string(done.Result) != "[2, 3]" || effects != "{2}" || len(keys) != 2 || keys[0] != keys[1] || !slices.Equal(progress, []string{"", "1", "2", "3"}) {
		t.Errorf("result %s, effects %s, keys %q, progress %q", done.Result, effects, keys, progress)
	}
}

// N2: StepTx retries its transaction after a serialization failure, without using up an attempt. It also recognizes the XX000 error with
// which Citus reports such a failure at commit.
func TestStepTxRepeatsAfterRaces(t *testing.T) {
	t.Parallel()
	h := NewClientEnv(t)
	races := []string{"serialization_failure", "'could not commit transaction for shard 1 on at least one node' using errcode = 'XX000'"}
	w := h.NewWorker()
	pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
		tries := 0
		_, err := pgqueue.StepTx(ctx, task, "write", func(ctx context.Context, tx pgx.Tx) (_ int, err error) {
			if tries++; tries <= len(races) {
				_, err = tx.Exec(ctx, "do $$ begin raise "+races[tries-1]+"; end $$")
			}
			return tries, err
		})
		if err != nil || tries != len(races)+1 {
			t.Errorf("%d tries: %v", tries, err)
		}
		return nil
	})
	StartWorker(t, w)
	h.AwaitStatus(t, h.EnqueueJob(t, 1), pgqueue.Successful)
}

func TestE4_WaitFreesTheSlotAndSignalWakesAnIdleWorker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t)
	w := h.NewWorker(func(c *pgqueue.WorkerConfig) { c.Concurrency, c.PollInterval = 1, time.Hour })
	pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
		if task.Args.N == 0 {
			return pgqueue.Sleep(ctx, task, "pause", 50*time.Millisecond)
		}
		n, err := pgqueue.AwaitSignal[int](ctx, task, "paid", time.Hour)
		return errors.Join(err, task.SetResult(n))
	})
	id := h.EnqueueJob(t, 1, pgqueue.WithMaxAttempts(1), pgqueue.WithActiveKey("k"), pgqueue.WithResourceKeys("r"))
	other := h.EnqueueJob(t, 0, pgqueue.WithResourceKeys("r"))
	StartWorker(t, w)
	h.AwaitStatus(t, other, pgqueue.Successful)
	h.AwaitWaiting(t)
	signal := pgqueue.Signal{Name: "paid", Value: 7, TaskName: "job", ActiveKey: "k"}
	if r, err := h.Signal(t.Context(), signal); err != nil || r.TaskID != id {
		t.Fatalf("%+v, %v", r, err)
	}
	if done := h.AwaitStatus(t, id, pgqueue.Successful); string(done.Result) != "7" || done.Attempt != 1 {
		t.Errorf("%s", Show(done))
	}
	if _, err := h.Signal(t.Context(), signal); !errors.Is(err, pgqueue.ErrUnknownTask) {
		t.Errorf("a signal for a free key: %v", err)
	}
}

// signalRace is the state of one race between a handler that waits for a signal and the goroutine that sends it. The handler closes waiting
// just before it calls AwaitSignal, which unblocks the sender.
type signalRace struct {
	waiting chan struct{}
	started sync.Once
	timeout time.Duration
	resumed atomic.Int32
	id      pgqueue.TaskID
	sent    bool
}

// Half of the tasks have a one-hour timeout, so their signal races with the start of the wait. The other half have a timeout of at most 4
// ms, so their signal races with the deadline.
func TestE5_SignalRaces(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const senders = 4
	h := NewClientEnv(t)
	races := make([]signalRace, *signalRaces)
	for n := range races {
		races[n].waiting, races[n].timeout = make(chan struct{}), []time.Duration{time.Hour, 0, time.Hour, 4 * time.Millisecond}[n%4]
	}
	w := h.NewWorker()
	pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
		race := &races[task.Args.N]
		// Use a sync.Once to detect the handler's first run. Testing for lease number 1 would not work, because the worker can claim a task
		// and release it unstarted.
		race.started.Do(func() { close(race.waiting) })
		received, err := pgqueue.AwaitSignal[bool](ctx, task, "go", race.timeout)
		if err != nil && !errors.Is(err, pgqueue.ErrSignalTimeout) {
			return err
		}
		race.resumed.Add(1)
		return task.SetResult(received)
	})
	StartWorker(t, w)
	pool := h.DB.Pool(t, pgtest.MaxConns(senders))
	var next atomic.Int64
	var all sync.WaitGroup
	for range senders {
		all.Go(func() {
			for n := int(next.Add(1)) - 1; n < len(races); n = int(next.Add(1)) - 1 {
				race, random := &races[n], slow.Rand(t, n)
				race.id = h.EnqueueJob(t, n)
				Receive(t, race.waiting, "the wait")
				send := func(tx pgx.Tx) error {
					time.Sleep(time.Duration(random.Int64N(int64(1 + 2*min(race.timeout, 3*time.Millisecond)))))
					r, err := h.SignalTx(t.Context(), tx, pgqueue.Signal{Name: "go", Value: true, TaskID: race.id})
					race.sent = r.Disposition == pgqueue.SignalSent
					time.Sleep(time.Duration(random.IntN(3)) * time.Millisecond)
					return err
				}
				for again := true; again; {
					err := pgx.BeginTxFunc(t.Context(), pool, pgx.TxOptions{IsoLevel: pgx.TxIsoLevel(Levels[n%3])}, send)
					if again = IsRace(err) && n%3 > 0; err != nil && !again {
						t.Error(err)
					}
				}
			}
		})
	}
	all.Wait()
	outcomes := map[string]int{}
	for n := range races {
		race := &races[n]
		done := h.AwaitStatus(t, race.id, pgqueue.Successful)
		if string(done.Result) != Show(race.sent) || race.resumed.Load() != 1 || done.Attempt != 1 {
			t.Errorf("race %d: sent %t, received %s, resumed %d times, attempt %d", n, race.sent, done.Result, race.resumed.Load(), done.Attempt)
		}
		outcomes[Show([]any{race.timeout.String(), race.sent, done.LeaseNumber})]++
	}
	t.Logf("tasks by timeout, signal and runs: %v", outcomes)
	CheckInvariants(t, pool)
}

func TestE2_UnreadableProgressFailsTheAttempt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t, pgtest.Private())
	h.Exec(t, "drop function pgqueue.get_checkpoint")
	w := h.NewWorker()
	pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
		if task.LeaseNumber == 1 {
			return pgqueue.Snooze(0)
		}
		if task.Progress() != nil || ctx.Err() == nil {
			t.Error("the handler continues without its progress")
		}
		return nil
	})
	StartWorker(t, w)
	id := h.EnqueueJob(t, 1, pgqueue.WithMaxAttempts(1))
	h.AwaitStatus(t, id, pgqueue.Failed)
	WantInOutput(t, *h.OnlyAttempt(t, id).Error, "load the task's steps and progress")
}
