package operate_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	osexec "os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/creack/pty"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var movedTasks = flag.Int("move-tasks", 2600, "tasks in TestMoveWhileWorkersRun, at least 2600; try 1000000")

// Moving tasks to another queue with "pgqueue change" shows its progress, and can be interrupted and run again. No task is lost or
// duplicated, although workers are running tasks from both queues during the move.
func TestMoveWhileWorkersRun(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the test holds the command with a trigger")
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	n := *movedTasks
	const batch = 20_000
	for first := 0; first < n; first += batch {
		Exec(t, e.Pool, `select count(*) from pgqueue.enqueue_many((select jsonb_agg(jsonb_build_object('task_name', 'mail', 'queue', 'wrong',
			'payload', i) order by i) from generate_series($1::integer, $2::integer) i))`, first, min(first+batch, n)-1)
	}
	await := func(what string, reached func() bool) {
		t.Helper()
		for deadline := time.Now().Add(WaitTimeout + time.Duration(n)*time.Millisecond); !reached(); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("timed out waiting for " + what)
			}
		}
	}

	// Pause the command in a batch that is neither its first nor its last. When the command updates a task halfway through the queue, the
	// trigger waits for advisory lock 1, which the test holds in an open transaction.
	Exec(t, e.Pool, `create function public.gate() returns trigger language plpgsql as $$ begin perform pg_advisory_xact_lock_shared(1); return new; end $$`)
	Exec(t, e.Pool, fmt.Sprintf(`create trigger gate before update of queue on pgqueue.task_live for each row
		when (new.payload::integer between %d and %d) execute function public.gate()`, n/2, n/2+n/100))
	gate := e.OpenTransaction(t, ReadCommitted)
	Exec(t, gate, "select pg_advisory_xact_lock(1)")

	// The worker of the queue "wrong" competes with the command for tasks. After it has run a tenth of the tasks, its handlers block until
	// the test calls release.
	runs := make([]atomic.Int32, n)
	var total, inWrongQueue atomic.Int64
	moved := make(chan struct{})
	ctx, stop := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	release := sync.OnceFunc(func() { close(moved) })
	defer release()
	work := func(queue string, concurrency int) {
		w := pgqueue.NewWorker(e.Client(t), pgqueue.WorkerConfig{Queues: []string{queue}, Concurrency: concurrency, NoPrefetch: queue == "wrong"})
		pgqueue.Handle(w, pgqueue.Define("mail", pgqueue.TaskOptions[int]{Queue: queue}), func(_ context.Context, task *pgqueue.Task[int]) error {
			if queue == "wrong" && inWrongQueue.Add(1) > int64(n/10) {
				<-moved
			}
			runs[task.Args].Add(1)
			total.Add(1)
			return nil
		})
		workers.Go(func() {
			if err := w.Run(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	work("right", 100)
	work("wrong", 10)

	move := func(during func(*os.Process, *SyncBuffer)) (screen string, code int) {
		cmd := osexec.CommandContext(t.Context(), s.Bin, "change", "--queue", "wrong", "--set-queue", "right", "--yes")
		cmd.Env = s.Environ
		terminal, err := pty.StartWithSize(cmd, &pty.Winsize{Rows: 24, Cols: 80})
		NoError(t, err)
		defer terminal.Close()
		var output SyncBuffer
		var reading sync.WaitGroup
		reading.Go(func() { _, _ = io.Copy(&output, terminal) }) // on Linux, reading the pty fails when the command exits
		during(cmd.Process, &output)
		reading.Wait()
		if err := cmd.Wait(); cmd.ProcessState == nil {
			t.Fatal(err)
		}
		return ErasedProgressBar.ReplaceAllString(strings.ReplaceAll(output.String(), "\r\n", "\n"), ""), cmd.ProcessState.ExitCode()
	}
	changed := func(screen string) int {
		found := regexp.MustCompile(`(\d+) CHANGED\n`).FindStringSubmatch(screen)
		if found == nil || strings.Contains(screen, "REFUSED") {
			t.Fatalf("the command printed\n%s", screen)
		}
		count, err := strconv.Atoi(found[1])
		NoError(t, err)
		return count
	}

	began := time.Now()
	first, code := move(func(command *os.Process, screen *SyncBuffer) {
		await("the trigger", func() bool {
			return Value[bool](t, e.Pool, `select exists (select from pg_locks l join pg_database d on d.oid = l.database
				where l.locktype = 'advisory' and not l.granted and d.datname = current_database())`)
		})
		await("a progress bar", func() bool { return regexp.MustCompile(`[1-9]\d* of \d+ tasks`).MatchString(screen.String()) })
		NoError(t, command.Signal(os.Interrupt))
		screen.Await(t, "stopping", 1)
		Exec(t, gate, "commit")
	})
	if WantInOutput(t, first, "NOT TRIED", "repeat the command", "Error: interrupted"); code != 1 {
		t.Errorf("the interrupted command has exit code %d", code)
	}
	second, code := move(func(*os.Process, *SyncBuffer) {})
	if code != 0 {
		t.Errorf("the repeated command has exit code %d", code)
	}
	t.Logf("moving took %s:\n%s\n%s", time.Since(began), first, second)
	if left := Value[int](t, e.Pool, "select count(*) from pgqueue.task_live where queue = 'wrong' and status = 'READY'"); left != 0 {
		t.Errorf("%d tasks wait in the wrong queue", left)
	}
	release()
	await("all tasks to run", func() bool { return total.Load() >= int64(n) })
	stop()
	workers.Wait()

	for i := range runs {
		if got := runs[i].Load(); got != 1 {
			t.Fatalf("task %d ran %d times", i, got)
		}
	}
	want := fmt.Sprint(n, " ", changed(first)+changed(second))
	if got := Value[string](t, e.Pool, "select sum(successful) || ' ' || sum(successful) filter (where queue = 'right') from pgqueue.queue_stats()"); got != want {
		t.Errorf("successful tasks in all and in the right queue: %s, want %s", got, want)
	}
	wantAudit(t, e, fmt.Sprint("change_tasks ", changed(first), " ", systemUser(t)), fmt.Sprint("change_tasks ", changed(second), " ", systemUser(t)))
}
