package demo

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// run holds the state of a running demo.
type run struct {
	options   Options
	input     input
	plan      plan
	url       string
	namespace string
	pool      *pgxpool.Pool
	client    *pgqueue.Client
	ledger    *ledger
	display   *display
	begin     time.Time

	processes []*process
	pending   atomic.Int64 // pending tasks at the last poll

	mu               sync.Mutex
	victim           string // name of the worker that was killed
	held             int
	polls            int
	maxDuplicateKeys int // highest number, in any one poll, of active keys that had more than one pending task
}

// run starts the workers and producers, and checks the results. It stops all its processes before it returns.
func (r *run) run(ctx context.Context) (_ summary, err error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	defer func() {
		stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
		defer cancel()
		err = errors.Join(err, stopAll(stopping, r.processes, drainTime))
	}()
	for n := range r.options.Workers {
		p, err := startWorker(r.options.worker, fmt.Sprintf("worker %d", n+1), r.url, r.namespace, fail)
		if err != nil {
			return summary{}, err
		}
		r.processes = append(r.processes, p)
	}
	if err := r.awaitWorkers(ctx); err != nil {
		return summary{}, err
	}

	r.begin = time.Now()
	feeding, stopFeeding := context.WithTimeout(ctx, feedTime)
	defer stopFeeding()
	working, stopWorking := context.WithCancel(ctx)
	defer stopWorking()
	delivered := make(chan struct{})
	var helpers sync.WaitGroup
	defer func() {
		fail(nil) // cancel ctx to stop the goroutines; if ctx was already cancelled, it keeps its cause
		helpers.Wait()
	}()
	helpers.Go(func() {
		defer close(delivered)
		r.produce(feeding)
	})
	helpers.Go(func() {
		if err := r.killOne(working); err != nil {
			fail(err)
		}
	})
	if err := r.watch(working, delivered); err != nil {
		return summary{}, err
	}
	if ctx.Err() != nil {
		return summary{}, context.Cause(ctx)
	}
	stopWorking()
	helpers.Wait()
	if err := stopAll(ctx, r.processes, drainTime); err != nil {
		return summary{}, err
	}
	if r.options.tamper != nil {
		if err := r.options.tamper(ctx, r.pool, r.namespace); err != nil {
			return summary{}, err
		}
	}
	return r.summarize(ctx)
}

// awaitWorkers waits until every worker has opened a lease. Otherwise the worker that killOne is going to kill might start only after the
// other workers have run all the tasks.
func (r *run) awaitWorkers(ctx context.Context) error {
	for names := map[string]bool{}; len(names) < len(r.processes); sleep(ctx, 20*time.Millisecond) {
		working, err := r.client.Workers(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return fmt.Errorf("list workers: %w", err)
		}
		for _, w := range working {
			names[w.Worker] = true
		}
	}
	return nil
}

func (r *run) spread() time.Duration {
	if r.options.Spread > 0 {
		return r.options.Spread
	}
	return min(max(time.Second*time.Duration(len(r.plan.deliveries))/defaultRate, minSpread), maxSpread)
}

// watch polls the task counts, records them in r and updates the display. Once the producers are done (delivered is closed), it returns
// when no task is pending or none has finished for stallTimeout. It also returns when ctx ends.
func (r *run) watch(ctx context.Context, delivered <-chan struct{}) error {
	ticker := time.NewTicker(redrawEvery)
	defer ticker.Stop()
	settled, moved := 0, time.Now()
	for {
		over := false
		select {
		case <-delivered:
			over = true
		default:
		}
		tasks, err := readProgress(ctx, r.pool, r.namespace)
		if ctx.Err() != nil {
			return nil // the demo was interrupted or has failed; the caller reports the cause
		}
		if err != nil {
			return fmt.Errorf("count tasks: %w", err)
		}
		r.pending.Store(int64(tasks.pending()))
		r.mu.Lock()
		r.polls++
		r.maxDuplicateKeys = max(r.maxDuplicateKeys, tasks.Doubled)
		r.mu.Unlock()
		r.display.update(snapshot{
			elapsed: time.Since(r.begin), planned: len(r.plan.deliveries), counts: r.ledger.read(), tasks: tasks, workers: r.workers(),
		})
		if tasks.Settled != settled || !over {
			settled, moved = tasks.Settled, time.Now()
		}
		if over && (tasks.pending() == 0 || time.Since(moved) > stallTimeout) {
			return nil // if tasks are still pending, the final check reports them
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
}

func (r *run) workers() []workerState {
	r.mu.Lock()
	defer r.mu.Unlock()
	states := make([]workerState, 0, len(r.processes))
	for _, p := range r.processes {
		state := "works"
		if p.name == r.victim {
			state = fmt.Sprintf("killed, held %d", r.held)
		}
		states = append(states, workerState{p.name, state})
	}
	return states
}

// killOne simulates a crash. Once a third of the enqueues have been made or a third of feedTime has passed, it makes the second worker's
// handlers hang. It then kills that worker as soon as the worker holds enough tasks: at first one for each of its slots, then one fewer
// every half second, down to one. If ctx ends first, killOne returns nil and kills no worker.
func (r *run) killOne(ctx context.Context) error {
	for r.ledger.read().Offered < len(r.plan.deliveries)/3 && time.Since(r.begin) < feedTime/3 {
		if !sleep(ctx, 10*time.Millisecond) {
			return nil
		}
	}
	p := r.processes[1]
	if err := p.sendCommand(commandHold); err != nil {
		return err
	}
	for polls := 0; sleep(ctx, 100*time.Millisecond); polls++ {
		held, err := heldBy(ctx, r.pool, r.namespace, p.name)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("list the tasks of %s: %w", p.name, err)
		}
		if held == 0 || held < concurrency-polls/5 {
			continue
		}
		if err := p.kill(); err != nil {
			return err
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.victim, r.held = p.name, held
		return nil
	}
	return nil
}

func (r *run) summarize(ctx context.Context) (summary, error) {
	s, problems, err := check(ctx, r.pool, r.namespace, r.ledger)
	if err != nil {
		return summary{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.ledger.read()
	if r.maxDuplicateKeys > 0 {
		problems = append(problems, fmt.Sprintf("during the run, %d active keys had more than one pending task", r.maxDuplicateKeys))
	}
	return summary{
		Source: r.input.name, Lines: len(r.input.events), Skipped: r.input.skipped, Planned: len(r.plan.deliveries),
		Seconds: time.Since(r.begin).Seconds(), counts: c, Retried: s.Retried, Reaped: s.Reaped, Settled: s.settled(), Stored: s,
		Checks: r.polls, Killed: r.victim, Held: r.held, Texts: r.ledger.errorTexts(), Problems: problems, OK: len(problems) == 0,
	}, nil
}
