package worker_test

import (
	"bytes"
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	endOfRun   = "delete or update of status on pgqueue.task_live for each row when (old.status = 'RUNNING')"
	saveOfStep = "insert on pgqueue.step for each row"
	// longOutage is longer than the lease of WithShortLease.
	longOutage = 15 * time.Second
)

// failWrites makes the writes that fire a trigger's event fail with an SQLSTATE, until repair is called.
func failWrites(t *testing.T, h *ClientEnv, event, code string) (repair func()) {
	t.Helper()
	NotOnCitus(t, "it uses a trigger")
	h.Exec(t, `create table public.fault as select;
		create function public.inject() returns trigger language plpgsql as $$ begin
			if exists (select from public.fault) then raise exception 'injected fault' using errcode = '`+code+`'; end if;
			return null;
		end $$;
		create trigger inject after `+event+` execute function public.inject()`)
	return func() { h.Exec(t, "delete from public.fault") }
}

// pollRarely keeps the calls few while much of a bubble's time passes.
func pollRarely(c *pgqueue.WorkerConfig) { c.PollInterval, c.ReapInterval = time.Second, time.Second }

// L47: a write that keeps failing for longer than the lease repeats no work, and is not logged as an unreachable server.
func TestL47_FailingWritesRepeatNothing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, c := range map[string]struct{ event, code string }{
		"outcome on a full disk":      {endOfRun, "53100"},
		"outcome without a privilege": {endOfRun, "42501"},
		"step on a full disk":         {saveOfStep, "53100"},
		"step behind a lock":          {saveOfStep, "55P03"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			InBubble(t, func(t *testing.T, h *ClientEnv) {
				repair, log := failWrites(t, h, c.event, c.code), &SyncBuffer{}
				var runs atomic.Int32
				w := h.NewWorker(WithShortLease, pollRarely, LogTo(t, log))
				pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
					ctx, cancel := context.WithTimeout(ctx, time.Second) // must not end the retries of the save
					defer cancel()
					return ErrorOf(pgqueue.Step(ctx, task, "charge", func(context.Context, string) (int32, error) { return runs.Add(1), nil }))
				})
				id := h.EnqueueJob(t, 1, pgqueue.WithMaxAttempts(1))
				StartWorker(t, w)
				time.Sleep(longOutage)
				repair()
				task := h.AwaitStatus(t, id, pgqueue.Successful)
				if text := log.String(); runs.Load() != 1 || task.LeaseNumber != 1 || !strings.Contains(text, "injected fault") || strings.Contains(text, "unavailable") {
					t.Errorf("the step ran %d times, and the task has lease number %d; want 1 and 1, and the fault in the log", runs.Load(), task.LeaseNumber)
				}
			})
		})
	}
}

// L47: a worker that cannot write outcomes stops claiming when their size reaches its limit, and continues afterwards.
func TestL47_UnwrittenOutcomesAreBounded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		const tasks = 40
		repair := failWrites(t, h, endOfRun, "42501")
		var runs atomic.Int32
		w := h.NewWorker(pollRarely, func(c *pgqueue.WorkerConfig) { c.NoPrefetch = true })
		pgqueue.Handle(w, PlainJob, func(_ context.Context, task *pgqueue.Task[Job]) error {
			runs.Add(1)
			time.Sleep(10 * time.Millisecond)
			return task.SetResult(strings.Repeat("x", 1_000_000))
		})
		h.Exec(t, "select pgqueue.enqueue('job', '{}') from generate_series(1, $1::integer)", tasks)
		StartWorker(t, w)
		time.Sleep(500 * time.Millisecond)
		if n := runs.Load(); n < 16 || n > 28 {
			t.Errorf("%d handlers have run, want those of about 16 MB and of the slots", n)
		}
		repair()
		h.AwaitRow(t, "select from pgqueue.task having bool_and(status = 'SUCCESSFUL')")
		if n := runs.Load(); n != tasks {
			t.Errorf("%d tasks ran %d times", tasks, n)
		}
	})
}

// L47: an outcome that fails like an outage, although the server is available, is kept, and does not block the others indefinitely.
func TestL47_OneOutcomeKeepsTimingOut(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		repair := failWrites(t, h, "update on pgqueue.task_live for each row when (new.result = '2')", "57014")
		w := h.NewWorker(WithShortLease, pollRarely)
		pgqueue.Handle(w, PlainJob, func(_ context.Context, task *pgqueue.Task[Job]) error { return task.SetResult(task.Args.N) })
		bad := h.EnqueueJob(t, 2)
		StartWorker(t, w)
		h.AwaitStatus(t, bad, pgqueue.Running)
		good := h.EnqueueJob(t, 1)
		time.Sleep(longOutage)
		if !Value[bool](t, h.Admin, "select status = 'SUCCESSFUL' from pgqueue.task where id = $1", good) {
			t.Error("the other outcome has not been written")
		}
		repair()
		time.Sleep(longOutage)
		if task := h.AwaitStatus(t, bad, pgqueue.Successful); task.LeaseNumber != 1 {
			t.Errorf("the task has lease number %d, want 1", task.LeaseNumber)
		}
	})
}

// L47: a shutdown does not wait for the end of the pause before an outcome's next write, which may be longer than the shutdown.
func TestL47_ShutdownRetriesOutcomes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		repair := failWrites(t, h, endOfRun, "42501")
		id := h.EnqueueJob(t, 1)
		stop := StartWorker(t, noopWorker(h, pollRarely, func(c *pgqueue.WorkerConfig) { c.DrainTimeout = time.Second }))
		time.Sleep(longOutage)
		repair()
		stop()
		if status := Value[string](t, h.Admin, "select status::text from pgqueue.task where id = $1", id); status != "SUCCESSFUL" {
			t.Errorf("the task is %s", status)
		}
	})
}

// L47: a step whose save never fits in the server's statement timeout fails its attempt, instead of holding its slot forever.
func TestL47_StepKeepsTimingOut(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		failWrites(t, h, saveOfStep, "57014")
		w := h.NewWorker(WithShortLease, pollRarely, func(c *pgqueue.WorkerConfig) { c.DrainTimeout = time.Second })
		pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
			return ErrorOf(pgqueue.Step(ctx, task, "charge", func(context.Context, string) (int, error) { return 1, nil }))
		})
		id := h.EnqueueJob(t, 1, pgqueue.WithMaxAttempts(1))
		StartWorker(t, w)
		time.Sleep(longOutage)
		if status := Value[string](t, h.Admin, "select status::text from pgqueue.task where id = $1", id); status != "FAILED" {
			t.Errorf("the task is %s", status)
		}
	})
}

// L47: a result that the server refuses is not sent again, and its task is discarded instead of repeated.
func TestL47_RefusedResult(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		failWrites(t, h, "update on pgqueue.task_live for each row when (new.result = '2')", "54001")
		w := h.NewWorker()
		pgqueue.Handle(w, PlainJob, func(_ context.Context, task *pgqueue.Task[Job]) error { return task.SetResult(task.Args.N) })
		good, bad := h.EnqueueJob(t, 1), h.EnqueueJob(t, 2)
		NoError(t, w.RunUntilEmpty(t.Context()))
		h.AwaitStatus(t, good, pgqueue.Successful)
		h.AwaitStatus(t, bad, pgqueue.Discarded)
		if attempt := h.OnlyAttempt(t, bad); !strings.Contains(*attempt.Error, "54001") {
			t.Errorf("the attempt's error is %s", *attempt.Error)
		}
	})
}

func setCut(network *LossyNetwork, cut bool) {
	network.Mu.Lock()
	network.Cut = cut
	network.Mu.Unlock()
	if cut {
		network.Each(func(c *LossyConn) { c.Close() })
	}
}

// L47: after an outage that is longer than the lease, workers renew their leases before any of them reclaims tasks. Finished tasks keep
// their outcomes, and an interrupted task counts as started.
func TestL47_OutageLongerThanTheLease(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		network, reapersNetwork := &LossyNetwork{}, &LossyNetwork{}
		reaper := h.WithLossyNetwork(t, reapersNetwork).NewWorker(WithShortLease, func(c *pgqueue.WorkerConfig) {
			c.Queues, c.PollInterval, c.NoListen = []string{"other"}, time.Second, true
		})
		pgqueue.Handle(reaper, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return nil })
		StartWorker(t, reaper)
		h.AwaitRow(t, "select from pgqueue.lease")
		running, finish := make(chan struct{}, 10), make(chan struct{})
		w := h.WithLossyNetwork(t, network).NewWorker(WithShortLease, pollRarely, func(c *pgqueue.WorkerConfig) { c.NoListen = true })
		pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
			running <- struct{}{}
			if task.Args.N == 0 {
				<-ctx.Done()
				return context.Cause(ctx)
			}
			<-finish
			return nil
		})
		interrupted, finished := h.EnqueueJob(t, 0), []pgqueue.TaskID{h.EnqueueJob(t, 1, pgqueue.WithMaxAttempts(1)), h.EnqueueJob(t, 2)}
		StartWorker(t, w)
		for range 3 {
			Receive(t, running, "the start of a task")
		}
		setCut(network, true)
		setCut(reapersNetwork, true)
		close(finish)
		h.Exec(t, "select pgqueue.pause_queue('default')")
		time.Sleep(longOutage)
		setCut(reapersNetwork, false)
		time.Sleep(time.Second)
		setCut(network, false)
		h.AwaitStatus(t, interrupted, pgqueue.Ready)
		if n := Value[int](t, h.Admin, "select count(*) from pgqueue.attempt"); n != 0 {
			t.Fatalf("%d attempts were lost", n)
		}
		for _, id := range finished {
			h.AwaitStatus(t, id, pgqueue.Successful)
		}
		if !Value[bool](t, h.Admin, "select has_run is true from pgqueue.task_live where id = $1", interrupted) {
			t.Error("the interrupted task counts as never started")
		}
	})
}

// L47: the retries of an outcome and of a step's save do not extend a shutdown, and end with it.
func TestL47_ShutdownDuringAnOutage(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		const drainTimeout = time.Second
		network := &LossyNetwork{}
		w := h.WithLossyNetwork(t, network).NewWorker(pollRarely, func(c *pgqueue.WorkerConfig) { c.DrainTimeout, c.NoListen = drainTimeout, true })
		running, finish, returned := make(chan struct{}, 2), make(chan struct{}), make(chan struct{}, 2)
		work := func(context.Context, string) (bool, error) {
			running <- struct{}{}
			<-finish
			return true, nil
		}
		pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
			defer func() { returned <- struct{}{} }()
			if task.Args.N == 1 {
				return ErrorOf(work(ctx, ""))
			}
			return ErrorOf(pgqueue.Step(ctx, task, "charge", work))
		})
		h.EnqueueJob(t, 1)
		h.EnqueueJob(t, 2)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- w.Run(ctx) }()
		Receive(t, running, "the start of a task")
		Receive(t, running, "the start of the other")
		setCut(network, true)
		close(finish)
		cancel()
		start := time.Now() // of the bubble's clock
		if err := Receive(t, ended, "the end of Run"); err == nil || time.Since(start) > drainTimeout+15*time.Second {
			t.Errorf("Run returned %v after %s", err, time.Since(start))
		}
		Receive(t, returned, "the end of a handler")
		Receive(t, returned, "the end of the other")
	})
}

// listenRefuser is a connection on which LISTEN fails with the SQLSTATE that PgDog sends.
type listenRefuser struct {
	net.Conn

	refused *atomic.Int32
}

func (c listenRefuser) Write(p []byte) (int, error) {
	if p[0] != 'Q' || !bytes.HasPrefix(p[5:], []byte("listen ")) {
		return c.Conn.Write(p)
	}
	c.refused.Add(1)
	query, err := (&pgproto3.Query{String: "do $$ begin raise 'pub/sub disabled' using errcode = '58000'; end $$"}).Encode(nil)
	if err == nil {
		_, err = c.Conn.Write(query)
	}
	return len(p), err
}

func TestL31_PoolerThatRefusesListen(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		config, err := pgx.ParseConfig(h.DB.URL())
		NoError(t, err)
		var refused atomic.Int32
		dial := config.DialFunc
		config.TLSConfig, config.Fallbacks = nil, nil
		config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			return listenRefuser{conn, &refused}, err
		}
		log := &SyncBuffer{}
		StartWorker(t, noopWorker(h, pollRarely, LogTo(t, log), func(c *pgqueue.WorkerConfig) { c.ListenConfig, c.NoListen = config, false }))
		time.Sleep(longOutage)
		h.AwaitStatus(t, h.EnqueueJob(t, 1), pgqueue.Successful)
		if text := log.String(); refused.Load() != 2 || strings.Count(text, "level=WARN") != 1 || !strings.Contains(text, NoNotifications) {
			t.Errorf("LISTEN was sent %d times; want 2, and one warning", refused.Load())
		}
	})
}
