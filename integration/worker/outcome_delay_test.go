package worker_test

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/tracelog"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// timedTask takes as many milliseconds as its payload says.
var timedTask = pgqueue.Define("timed", pgqueue.TaskOptions[int]{})

// outcomeWrite is a call that has written outcomes.
type outcomeWrite struct {
	at    time.Time
	tasks int
}

// writesClient returns a client whose workers send their writes of outcomes to the channel.
func writesClient(t *testing.T, h *ClientEnv) (*pgqueue.Client, chan outcomeWrite) {
	t.Helper()
	writes := make(chan outcomeWrite, 1000)
	record := pgqueue.Middleware{Written: func(_ context.Context, _ string, tasks int, _ time.Duration, err error) {
		if err == nil {
			writes <- outcomeWrite{time.Now(), tasks}
		}
	}}
	client, err := pgqueue.NewClient(t.Context(), h.DB.Pool(t), pgqueue.Config{Logger: NewLogger(t), Middleware: []pgqueue.Middleware{record}})
	NoError(t, err)
	return client, writes
}

func takeTime(err error) func(context.Context, *pgqueue.Task[int]) error {
	return func(_ context.Context, task *pgqueue.Task[int]) error {
		time.Sleep(time.Duration(task.Args) * time.Millisecond)
		return err
	}
}

// handleTimedTasks registers timedTask and its variants. Tasks of the type "filler" run until the channel is closed.
func handleTimedTasks(w *pgqueue.Worker, ended chan struct{}) {
	define := func(name string) *pgqueue.TaskType[int] { return pgqueue.Define(name, pgqueue.TaskOptions[int]{}) }
	pgqueue.Handle(w, timedTask, takeTime(nil))
	pgqueue.Handle(w, pgqueue.Define("sequenced", pgqueue.TaskOptions[int]{SequenceKey: strconv.Itoa}), takeTime(nil))
	pgqueue.Handle(w, define("failing"), takeTime(errors.New("failed")))
	pgqueue.Handle(w, define("closing"), takeTime(pgqueue.Snooze(time.Hour, "k")))
	pgqueue.HandleBatch(w, define("batched"), pgqueue.BatchConfig{Size: 1}, func(ctx context.Context, b *pgqueue.Batch[int]) error {
		return takeTime(nil)(ctx, b.Tasks[0])
	})
	pgqueue.Handle(w, define("filler"), func(context.Context, *pgqueue.Task[int]) error { <-ended; return nil })
}

// L46: when a worker writes the outcomes of the tasks that fill its slots. A backlog of fillers arrives while they run.
func TestL46_WhenOutcomesAreWritten(t *testing.T) {
	t.Parallel()
	const ms, old = time.Millisecond, "run_after => pgqueue._now() - interval '1 minute'"
	const plain = "'timed', '400', " + old
	fullQueue := pgqueue.WorkerConfig{QueueConcurrency: map[string]int{"fillers": 1}}
	for name, c := range map[string]struct {
		tasks     []string // arguments of enqueue
		noBacklog bool
		config    pgqueue.WorkerConfig
		stopAt    time.Duration
		at        time.Duration // from the start of the tasks, to within 3 ms
	}{
		"a backlog":                {tasks: []string{plain}, at: 450 * ms},
		"a short task":             {tasks: []string{"'timed', '40', " + old}, at: 50 * ms},
		"a failure":                {tasks: []string{"'failing', '400', " + old}, at: 450 * ms},
		"two tasks":                {tasks: []string{plain, "'timed', '440', " + old}, at: 450 * ms},
		"no backlog":               {tasks: []string{plain, plain}, noBacklog: true, at: 400 * ms},
		"a full queue":             {tasks: []string{plain, plain}, config: fullQueue, at: 400 * ms},
		"a drain":                  {tasks: []string{plain}, config: pgqueue.WorkerConfig{ExitWhenEmpty: true}, at: 400 * ms},
		"a shutdown":               {tasks: []string{plain, "'timed', '440', " + old}, stopAt: 100 * ms, at: 400 * ms},
		"a shutdown during a wait": {tasks: []string{plain}, stopAt: 410 * ms, at: 410 * ms},
		"resource keys":            {tasks: []string{plain + ", resource_keys => '{k}'"}, at: 400 * ms},
		"a key to close":           {tasks: []string{"'closing', '400', " + old}, at: 400 * ms},
		"a sequence":               {tasks: []string{"'sequenced', '400', sequence_key => 's', " + old}, at: 400 * ms},
		"a batch":                  {tasks: []string{"'batched', '400', " + old}, at: 400 * ms},
		"a new task":               {tasks: []string{"'timed', '400'"}, at: 400 * ms},
		"a new task during a wait": {tasks: []string{plain, "'timed', '410'"}, at: 410 * ms},
		"a key during a wait":      {tasks: []string{plain, "'timed', '410', resource_keys => '{k}', " + old}, at: 410 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			InBubble(t, func(t *testing.T, h *ClientEnv) {
				for _, arguments := range c.tasks {
					h.Exec(t, "select pgqueue.enqueue("+arguments+")")
				}
				client, writes := writesClient(t, h)
				config := c.config
				config.Concurrency, config.Queues, config.NoListen = len(c.tasks), []string{"default", "fillers"}, true
				w := pgqueue.NewWorker(client, config)
				ended := make(chan struct{})
				handleTimedTasks(w, ended)
				running, stop := context.WithTimeout(t.Context(), cmp.Or(c.stopAt, time.Minute))
				start, result := time.Now(), make(chan error)
				go func() { result <- w.Run(running) }()
				if <-time.After(10 * ms); !c.noBacklog {
					h.Exec(t, "select pgqueue.enqueue('filler', '0', queue => 'fillers') from generate_series(1, 10)")
				}

				first := Receive(t, writes, "a write")
				if at := first.at.Sub(start); at < c.at || at > c.at+3*ms {
					t.Errorf("the first write was after %s, want %s", at, c.at)
				} else if c.stopAt == 0 && first.tasks != len(c.tasks) {
					t.Errorf("it had %d of %d outcomes", first.tasks, len(c.tasks))
				}
				stop()
				close(ended)
				NoError(t, <-result)
			})
		})
	}
}

// L46: a worker with a backlog needs few writes, and keeps its slots busy meanwhile.
func TestL46_BacklogSharesWrites(t *testing.T) {
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		const tasks, slots = 200, 10
		random, durations := slow.Rand(t, 0), make([]int, 2*tasks)
		for i := range durations {
			durations[i] = 100 + random.IntN(300)
		}
		h.Exec(t, "select pgqueue.enqueue('timed', to_jsonb(d), run_after => pgqueue._now() - interval '1 minute') from unnest($1::integer[]) d", durations)
		client, writes := writesClient(t, h)
		w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: slots, NoListen: true})
		var started atomic.Int64
		var running atomic.Int64 // the milliseconds of the tasks that have started
		pgqueue.Handle(w, timedTask, func(ctx context.Context, task *pgqueue.Task[int]) error {
			started.Add(1)
			running.Add(int64(task.Args))
			return takeTime(nil)(ctx, task)
		})
		start, calls := time.Now(), 0
		defer StartWorker(t, w)()
		for written := 0; written < tasks; calls++ {
			written += Receive(t, writes, "a write").tasks
		}
		// Each start may be 2 ms late, as in any worker, so that one claim fills several slots.
		idle := slots*time.Since(start).Milliseconds() - running.Load()
		if calls > tasks/2 || idle > 2*started.Load() {
			t.Errorf("%d writes for %d outcomes, and the slots were idle for %d ms", calls, tasks, idle)
		}
	})
}

// L44, L46: a delayed outcome does not borrow the connection for claims. It would delay the next claim, and the worker would have to open
// another connection just when the server becomes slow.
func TestL46_DelayedOutcomesHaveTheirOwnConnection(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		h.Exec(t, "select pgqueue.enqueue('timed', '900', run_after => pgqueue._now() - interval '1 minute') from generate_series(1, 20)")
		maintainer := h.NewWorker() // so that the other worker has no job that keeps a second connection in use
		pgqueue.Handle(maintainer, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return nil })
		defer StartWorker(t, maintainer)()
		h.AwaitStatus(t, h.EnqueueJob(t, 0), pgqueue.Successful)

		var polled sync.Map // by process ID
		borrowed := make(chan bool, 20)
		config := h.DB.Pool(t).Config()
		config.ConnConfig.Tracer = &tracelog.TraceLog{LogLevel: tracelog.LogLevelInfo, Logger: tracelog.LoggerFunc(
			func(_ context.Context, _ tracelog.LogLevel, event string, data map[string]any) {
				if sql, _ := data["sql"].(string); strings.Contains(sql, "pgqueue.poll(") {
					polled.Store(data["pid"], true)
				} else if strings.Contains(sql, "pgqueue.complete_many(") && event != "Prepare" {
					_, shared := polled.Load(data["pid"])
					borrowed <- shared
				}
			})}
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		NoError(t, err)
		defer pool.Close()
		client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{Logger: NewLogger(t)})
		NoError(t, err)
		w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 1, NoListen: true})
		pgqueue.Handle(w, timedTask, takeTime(nil))
		defer StartWorker(t, w)()
		for i := range 18 {
			if Receive(t, borrowed, "an outcome") {
				t.Fatalf("outcome %d was written on a connection that has polled", i+1)
			}
		}
	})
}
