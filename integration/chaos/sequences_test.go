package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/sql/devserver"
)

var sequencedTasks = flag.Int("sequenced-tasks", 0, "tasks in TestZ1_SequencesUnderFaults, 100 per sequence; 0 skips it")

const sequenceTables = `
	create table chaos.enqueued (position bigserial, task_id uuid primary key, sequence integer);
	create table chaos.ran (position bigserial, task_id uuid, alone boolean);`

// enqueueSequenced enqueues a task into sequence $1 and records it in chaos.enqueued. The row's position is assigned while the transaction
// holds the sequence's lock, so the positions within a sequence are in commit order.
// The window key $2 makes it safe to repeat the statement when the producer does not know whether it committed.
const enqueueSequenced = `
	insert into chaos.enqueued (task_id, sequence)
	select r.task_id, $1::integer
	from pgqueue.enqueue('sequenced', to_jsonb($1::integer), sequence_key => 's' || $1::integer, window_key => $2::text, window_length => '1 day',
		max_attempts => 2, backoff => '10 ms') r
	on conflict do nothing`

// produceSequenced enqueues tasks into random sequences. The producers share the counter next, and stop when they have enqueued
// *sequencedTasks tasks in total.
func produceSequenced(ctx context.Context, pool *pgxpool.Pool, next *atomic.Int64) {
	for n := next.Add(1); n <= int64(*sequencedTasks) && ctx.Err() == nil; n = next.Add(1) {
		sequence := rand.IntN(max(1, *sequencedTasks/100))
		for {
			if _, err := pool.Exec(ctx, enqueueSequenced, sequence, fmt.Sprint(n)); err == nil || !sleep(ctx, 50*time.Millisecond) {
				break
			}
		}
	}
}

// Eight producers and four workers run concurrently. Each time another tenth of the tasks has run, the test kills a worker, except that at
// the halfway point it crashes and restarts the server. It also acts as the operator, and retries the tasks that halt a sequence.
func TestZ1_SequencesUnderFaults(t *testing.T) {
	if *sequencedTasks == 0 {
		t.Skip("needs -sequenced-tasks")
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	c, err := startCluster(ctx, nil, sequenceTables)
	if c != nil {
		defer func() { noError(t, c.close(context.WithoutCancel(ctx))) }()
	}
	noError(t, err)
	count := func(query string) int {
		t.Helper()
		n, err := one[int](ctx, c.admin(), query)
		noError(t, err)
		return n
	}
	workers, dir := []*supervisor{{name: "w1"}, {name: "w2"}, {name: "w3"}, {name: "w4"}}, t.TempDir()
	for _, w := range workers {
		w.url, w.dir, w.onUnexpectedExit = c.primary.TCPURL, dir, func(err error) { t.Error(err) }
		noError(t, w.start())
		defer func() { noError(t, w.process.kill()) }()
	}
	pool, err := connect(c.primary.TCPURL, "producer", 8)
	noError(t, err)
	defer pool.Close()
	var next atomic.Int64
	var producers sync.WaitGroup
	defer func() {
		stop()
		producers.Wait()
	}()
	for range 8 {
		producers.Go(func() { produceSequenced(ctx, pool, &next) })
	}

	retried, faults := 0, 0
	for ran, progressAt := 0, time.Now(); ran < *sequencedTasks && sleep(ctx, 200*time.Millisecond); {
		// A worker can still complete a LOST task. If that happens after list_halted_sequences returns the task and before retry runs,
		// retry raises an error. So an error here does not fail the test.
		if n, err := one[int](ctx, c.admin(), "select count(pgqueue.retry(task_id)) from pgqueue.list_halted_sequences()"); err == nil {
			retried += n
		} else {
			t.Log(err)
		}
		if n := count("select count(*) from chaos.ran"); n > ran {
			ran, progressAt = n, time.Now()
		} else if time.Since(progressAt) > progressTimeout {
			t.Fatalf("stuck after %d of %d tasks", ran, *sequencedTasks)
		}
		if faults < 9 && ran > (faults+1)**sequencedTasks/10 {
			if faults++; faults == 5 {
				noError(t, c.primary.Halt(ctx, devserver.Immediate))
				noError(t, c.primary.Start(ctx))
				c.admin().Reset()
				continue
			}
			noError(t, workers[faults%len(workers)].process.kill())
			noError(t, workers[faults%len(workers)].start())
		}
	}

	for what, query := range map[string]string{
		"tasks ran out of order": `select count(*) filter (where o.position <= o.previous) from (
			select r.position, lag(r.position) over (partition by e.sequence order by e.position) as previous
			from chaos.enqueued e join chaos.ran r using (task_id)) o`,
		"tasks overlapped":            "select count(*) from chaos.ran where not alone",
		"tasks did not run once":      fmt.Sprintf("select abs(%d - count(distinct task_id)) + count(*) - count(distinct task_id) from chaos.ran", *sequencedTasks),
		"tasks are not SUCCESSFUL":    "select count(*) from pgqueue.task where status <> 'SUCCESSFUL'",
		"invariants have been broken": "select count(*) from pgqueue.check_invariants()",
	} {
		if n := count(query); n > 0 {
			t.Errorf("%d %s", n, what)
		}
	}
	t.Logf("%d tasks, %d faults, %d failed attempts, %d lost attempts, %d halts retried", *sequencedTasks, faults,
		count("select count(*) from pgqueue.attempt where outcome = 'FAILED'"), count("select count(*) from pgqueue.attempt where outcome = 'LOST'"), retried)
}
