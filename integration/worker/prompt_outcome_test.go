package worker_test

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// L46: a follow-up that enqueues a task's key just after its handler has returned gets a new task, also while the worker has a backlog.
func TestL46_KeyIsFreeWhenTheHandlerEnds(t *testing.T) {
	t.Parallel()
	const accounts, followUps, followUpAfter = 120, 80, 3 * time.Millisecond
	for name, c := range map[string]struct {
		options pgqueue.TaskOptions[int]
		declare string
		inline  bool // each request has the key
	}{
		"from the type":     {options: pgqueue.TaskOptions[int]{UniqueWhileActive: strconv.Itoa}},
		"from the request":  {inline: true},
		"from declare_task": {declare: "select pgqueue.declare_task('fetch', active_key_template => 'account:{$}')"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			InBubble(t, func(t *testing.T, h *ClientEnv) {
				if c.declare != "" {
					h.Exec(t, c.declare)
				}
				fetch := pgqueue.Define("fetch", c.options)
				enqueue := func(account int) pgqueue.Disposition {
					var options []pgqueue.EnqueueOption
					if c.inline {
						options = append(options, pgqueue.WithActiveKey(strconv.Itoa(account)))
					}
					receipt, err := fetch.Enqueue(t.Context(), h.Client, account, options...)
					if err != nil {
						t.Errorf("enqueue account %d: %v", account, err)
					}
					return receipt.Disposition
				}
				random, durations := slow.Rand(t, 0), make([]time.Duration, accounts)
				for account := range accounts {
					durations[account] = time.Duration(100+random.IntN(300)) * time.Millisecond
					enqueue(account)
				}
				if got := enqueue(0); got != pgqueue.Reused {
					t.Fatalf("a duplicate of a pending task is %s", got)
				}
				time.Sleep(2 * time.Second) // the tasks are no longer new

				results := make(chan pgqueue.Disposition, followUps)
				followed := make([]bool, followUps)
				w := h.NewWorker(func(c *pgqueue.WorkerConfig) { c.Concurrency = 10 })
				pgqueue.Handle(w, fetch, func(_ context.Context, task *pgqueue.Task[int]) error {
					account := task.Args
					time.Sleep(durations[account])
					if account < followUps && !followed[account] {
						followed[account] = true
						time.AfterFunc(followUpAfter, func() { results <- enqueue(account) })
					}
					if account%10 == 0 {
						return pgqueue.Discard(errors.New("the account is closed"))
					}
					return nil
				})
				defer StartWorker(t, w)()
				dropped := 0
				for range followUps {
					if Receive(t, results, "a follow-up") != pgqueue.Created {
						dropped++
					}
				}
				if dropped > 0 {
					t.Errorf("%d of %d follow-ups were dropped", dropped, followUps)
				}
			})
		})
	}
}
