package main

import (
	"context"
	"flag"
	"fmt"
	"syscall"
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/sql/devserver"
)

var steppedTasks = flag.Int("stepped-tasks", 300, "tasks in TestE2_StepsUnderFaults")

// The test enqueues tasks in batches, and injects one fault per batch while the batch's steps are running.
func TestE2_StepsUnderFaults(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	c, err := startCluster(ctx, nil, "create table chaos.effect (task_id uuid, name text);")
	if c != nil {
		defer func() { noError(t, c.close(context.WithoutCancel(ctx))) }()
	}
	noError(t, err)
	count := func(query string, args ...any) int {
		t.Helper()
		n, err := one[int](ctx, c.admin(), query, args...)
		noError(t, err)
		return n
	}
	workers := []*supervisor{{name: "w1"}, {name: "w2"}}
	for _, w := range workers {
		w.url, w.dir, w.onUnexpectedExit = c.primary.TCPURL, dir, func(err error) { t.Error(err) }
		noError(t, w.start())
		defer func() { noError(t, w.process.kill()) }()
	}
	faults := []func(*supervisor){
		func(w *supervisor) {
			noError(t, w.process.kill())
			noError(t, w.start())
		},
		func(w *supervisor) {
			noError(t, w.process.cmd.Process.Signal(syscall.SIGSTOP))
			sleep(ctx, leaseLength+3*reapInterval)
			noError(t, w.process.cmd.Process.Signal(syscall.SIGCONT))
		},
		func(*supervisor) {
			noError(t, c.primary.Halt(ctx, devserver.Immediate))
			noError(t, c.primary.Start(ctx))
			c.admin().Reset()
		},
	}
	const effectsPerTask = 3
	batch := max(1, min(500, *steppedTasks/len(faults)))
	for n := 0; n*batch < *steppedTasks; n++ {
		size := count(`select count(pgqueue.enqueue('steps', '0', max_attempts => 100, backoff => '10 ms')) from generate_series(1, $1)`, min(batch, *steppedTasks-n*batch))
		noError(t, c.await(ctx, "steps to run", fmt.Sprintf("select count(*) - %d from chaos.effect", effectsPerTask*n*batch+size/4)))
		faults[n%len(faults)](workers[n%len(workers)])
	}
	noError(t, c.await(ctx, "all tasks to succeed", "select 1 - count(*) from pgqueue.task where status <> 'SUCCESSFUL'"))

	effects, distinct := count("select count(*) from chaos.effect"), count("select count(distinct e) from chaos.effect e")
	if want := effectsPerTask * *steppedTasks; effects != want || distinct != want {
		t.Errorf("%d effects, %d distinct, want %d", effects, distinct, want)
	}
	if n := count("select count(*) from pgqueue.check_invariants()"); n > 0 {
		t.Errorf("%d invariant violations", n)
	}
	executions := checkStepExecutions(t, c, dir)
	t.Logf("%d effects, %d step executions, %d tasks ran again, %d attempts were lost", effects, executions,
		count("select count(*) from pgqueue.task where lease_number > 1"), count("select count(*) from pgqueue.attempt where outcome = 'LOST'"))
}

// checkStepExecutions fails the test if a step ran again in a later attempt than the one that saved its result, or if it ran with an
// unexpected idempotency key. It returns the number of step executions.
func checkStepExecutions(t *testing.T, c *cluster, dir string) int {
	t.Helper()
	steps, err := structs[struct {
		ID     uuid.UUID
		Name   string
		Result int
	}](t.Context(), c.admin(), "select t.id, s.name, s.result::integer from pgqueue.task t, pgqueue.list_steps(t.id) s")
	noError(t, err)
	savedIn := map[uuid.UUID]int{}
	for _, s := range steps {
		savedIn[stepKey(s.ID, s.Name)] = s.Result
	}
	journals, err := readJournals(dir)
	noError(t, err)
	if want := stepsPerTask * *steppedTasks; len(savedIn) != want || len(journals.executions) < want || len(journals.problems) > 0 {
		t.Errorf("%d steps and %d executions, want %d; problems: %q", len(savedIn), len(journals.executions), want, journals.problems)
	}
	for _, x := range journals.executions {
		if x.leaseNumber > savedIn[x.task] {
			t.Fatalf("step %s was saved under lease number %d and ran under %d", x.task, savedIn[x.task], x.leaseNumber)
		}
	}
	return len(journals.executions)
}
