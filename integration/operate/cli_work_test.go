package integration_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// cliKilledWorker kills a worker with SIGKILL, and checks that all its tasks are reclaimed after its lease expires.
func cliKilledWorker(t *testing.T, bin string) {
	slow.Long(t)
	onDatabaseAndDevServer(t, bin, func(t *testing.T, s cliEnv) {
		const tasks, running = 12, 3
		input := ""
		for n := range tasks {
			input += fmt.Sprintf(`{"task":"t","payload":%d}`+"\n", n)
		}
		ids := lines(s.run(t, input, "enqueue", "--unique", "--ndjson", "-"))

		// Each handler's shell starts a child process and prints both PIDs, so that the test can check that both exit when the worker is
		// killed.
		doomed := s.start(t, "", "work", "--exec", "sleep 300 & echo started $! $$; wait",
			"--concurrency", strconv.Itoa(running), "--lease", "3h", "--reap", "1h")
		doomed.stdout.await(t, "started", running)
		doomed.signal(t, syscall.SIGKILL)
		if code := doomed.wait(t); code != -1 {
			t.Fatalf("the killed worker has exit code %d", code)
		}
		for _, words := range lines(doomed.stdout.String()) {
			for _, pid := range words[1:] {
				awaitEnd(t, pid)
			}
		}

		db := s.connect(t)
		if length := value[string](t, db, "select length::text from pgqueue.lease"); length != "03:00:00" {
			t.Errorf("the lease is %s long", length)
		}
		exec(t, db, endLeases)
		rescuer := s.start(t, "", "work", "--exec", "cat >/dev/null", "--concurrency", "20", "--reap", "100ms")
		eventually(t, func() bool { return s.count(t, "successful") == tasks }, func() string {
			return fmt.Sprintf("%v of %d tasks are SUCCESSFUL\n%s", s.count(t, "successful"), tasks, &rescuer.stderr)
		})
		reapsOften(t, db)
		rescuer.signal(t, syscall.SIGTERM)
		if code := rescuer.wait(t); code != 0 {
			t.Errorf("the rescuer has exit code %d\n%s", code, &rescuer.stderr)
		}
		if strings.Contains(rescuer.stderr.String(), "pool_max_conns") {
			t.Errorf("the pool has too few connections for 20 tasks at once:\n%s", &rescuer.stderr)
		}

		lost := 0
		for _, id := range ids {
			task := s.task(t, id[1])
			for _, attempt := range task.Attempts {
				if attempt.Outcome != "LOST" {
					t.Errorf("task %s: attempt %s", id[1], attempt.Outcome)
				}
				lost++
			}
		}
		if lost != running {
			t.Errorf("%d attempts were lost, want %d", lost, running)
		}
	})
}

// connect opens a connection to the database that the commands of s use: either DATABASE_URL or the development server.
func (s cliEnv) connect(t *testing.T) *pgx.Conn {
	t.Helper()
	for _, entry := range s.env {
		if url, found := strings.CutPrefix(entry, "DATABASE_URL="); found {
			return connectPlain(t, url)
		}
		if dir, found := strings.CutPrefix(entry, devserver.DirEnv+"="); found {
			server, err := devserver.Open(t.Context(), devserver.Options{Dir: dir})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := server.Close(); err != nil {
					t.Error(err)
				}
			})
			return connectPlain(t, server.URL)
		}
	}
	t.Fatal("the site has no database")
	return nil
}

// endLeases expires all leases, as if their workers had missed their heartbeats.
const endLeases = "update pgqueue.lease set renewed_at = 'epoch', expires_at = 'epoch'"

// reapsOften checks that the running worker reclaims tasks from expired leases more often than the default of every 5 s ± 10%. It expires
// leases repeatedly until two reclaims are less than 4 s apart, which may take several tries on a busy machine.
func reapsOften(t *testing.T, db *pgx.Conn) {
	t.Helper()
	exec(t, db, "select pgqueue.enqueue('lost', queue => 'probe', max_attempts => 1000)")
	var last time.Time
	eventually(t, func() bool {
		exec(t, db, "with dead as materialized (select pgqueue.open_lease('dead') as id) select pgqueue.claim(id, array['probe']) from dead")
		exec(t, db, "update pgqueue.lease set renewed_at = 'epoch', expires_at = 'epoch' where worker = 'dead'")
		eventually(t, func() bool {
			return value[bool](t, db, "select status = 'READY' from pgqueue.task where queue = 'probe'")
		}, func() string { return "the reaper does not look again" })
		before := last
		last = value[time.Time](t, db, "select max(a.finished_at) from pgqueue.attempt a join pgqueue.task t on t.namespace = a.namespace and t.id = a.task_id where t.queue = 'probe'")
		return last.Sub(before) < 4*time.Second
	}, func() string { return "the reaper looks too seldom" })
	exec(t, db, "select pgqueue.discard(id) from unnest($1::text::uuid[]) id", value[string](t, db, "select array_agg(id)::text from pgqueue.task where queue = 'probe'"))
}

// awaitEnd waits until a process has exited. A zombie process counts as exited.
func awaitEnd(t *testing.T, pid string) {
	t.Helper()
	n, err := strconv.Atoi(pid)
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, func() bool {
		if signalPID(n, 0) != nil {
			return true
		}
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		return err == nil && strings.Contains(string(stat), ") Z ")
	}, func() string { return "process " + pid + " outlives its worker" })
}

// cliInterrupts checks how pgqueue work shuts down. After one termination signal it lets running tasks finish, and after a second it
// returns them to the queue.
func cliInterrupts(t *testing.T, bin string) {
	slow.Long(t)
	onDatabaseAndDevServer(t, bin, func(t *testing.T, s cliEnv) {
		gate := filepath.Join(t.TempDir(), "gate")
		id := s.created(t, "t", "--unique")
		w := s.start(t, "", "work", "--exec", "echo started; while [ ! -e '"+gate+"' ]; do sleep 0.05; done; echo finished")
		w.stdout.await(t, "started", 1)
		waiting := s.created(t, "t2", "--unique")
		w.signal(t, syscall.SIGTERM)
		w.stderr.await(t, "draining", 1)
		if err := os.WriteFile(gate, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if code := w.wait(t); code != 0 || !strings.Contains(w.stdout.String(), "finished") {
			t.Errorf("a drained worker has exit code %d\n%s%s", code, &w.stdout, &w.stderr)
		}
		if task := s.task(t, id); task.Status != "SUCCESSFUL" {
			t.Errorf("the task that ran is %s", task.Status)
		}
		if task := s.task(t, waiting); task.Status != "READY" || task.Attempt != 0 {
			t.Errorf("the task that waited is %s in attempt %d", task.Status, task.Attempt)
		}

		w = s.start(t, "", "work", "--exec", "sleep 300 & echo started $! $$; wait")
		w.stdout.await(t, "started", 1)
		w.signal(t, os.Interrupt)
		w.stderr.await(t, "draining", 1)
		w.signal(t, os.Interrupt)
		if code := w.wait(t); code != 1 || !strings.Contains(w.stderr.String(), "1 command interrupted") {
			t.Errorf("a worker that breaks off has exit code %d\n%s", code, &w.stderr)
		}
		for _, pid := range lines(w.stdout.String())[0][1:] {
			awaitEnd(t, pid)
		}
		if task := s.task(t, waiting); task.Status != "READY" || task.Attempt != 0 || len(task.Attempts) != 0 {
			t.Errorf("the task that was broken off is %s in attempt %d", task.Status, task.Attempt)
		}
	})
}

// cliExitCodes checks how the exit code of a work --exec command determines the task's status and recorded error.
func cliExitCodes(t *testing.T, bin string) {
	slow.Long(t)
	s := cliWithDatabase(t, bin)
	for i, c := range []struct {
		command, attempts     string
		status, outcome, text string
	}{
		{"exit 0", "5", "SUCCESSFUL", "", ""},
		{`printf 'one\n\033[31mtwo\033[0m\a \377\n' >&2; exit 3`, "5", "READY", "FAILED", "exit status 3: one\ntwo \ufffd"},
		{"exit 75", "5", "READY", "FAILED", "exit status 75"},
		{"echo no >&2; exit 3", "1", "FAILED", "FAILED", "exit status 3: no"},
		{"echo never >&2; exit 100", "5", "DISCARDED", "DISCARDED", "discard: exit status 100: never"},
		{"kill -9 $$", "5", "READY", "FAILED", "signal: killed"},
		{`head -c 100000 /dev/zero | tr '\0' x >&2; echo end >&2; exit 1`, "5", "READY", "FAILED", "xxxend"},
	} {
		queue := fmt.Sprint("q", i)
		id := s.created(t, "t", "--queue", queue, "--max-attempts", c.attempts, "--backoff", "1h")
		s.run(t, "", "work", "--queue", queue, "--exec", c.command, "--drain")
		task := s.task(t, id)
		outcome, text := "", ""
		if len(task.Attempts) == 1 {
			outcome, text = task.Attempts[0].Outcome, *task.Attempts[0].Error
		}
		if task.Status != c.status || outcome != c.outcome || !strings.HasSuffix(text, c.text) || len(text) > 10000 {
			t.Errorf("%s: the task is %s, its attempt %s with error %.200q", c.command, task.Status, outcome, text)
		}
	}
}

// cliTimeout checks that a work --exec command that times out and ignores SIGTERM is killed, together with its children.
func cliTimeout(t *testing.T, bin string) {
	slow.Long(t)
	s := cliWithDatabase(t, bin)
	var id string
	var w *process
	// On a busy machine the task may time out before the shell prints anything. In that case, try again with a longer timeout.
	for timeout := 200 * time.Millisecond; w == nil || w.stdout.String() == "" && timeout < waitTimeout; timeout *= 4 {
		id = s.created(t, "t", "--timeout", timeout.String(), "--max-attempts", "1")
		w = s.start(t, "", "work", "--drain", "--exec", "trap '' TERM; sleep 300 & echo started $! $$; while :; do wait; done")
		if code := w.wait(t); code != 0 {
			t.Errorf("exit code %d\n%s", code, &w.stderr)
		}
	}
	for _, pid := range lines(w.stdout.String())[0][1:] {
		awaitEnd(t, pid)
	}
	task := s.task(t, id)
	if task.Status != "FAILED" || len(task.Attempts) != 1 || !strings.Contains(*task.Attempts[0].Error, "timed out") {
		t.Errorf("the task is %+v", task)
	}
}

// cliResult checks the stdin and environment variables that a work --exec command receives, and how its output is stored as the task's
// result.
func cliResult(t *testing.T, bin string) {
	s := cliWithDatabase(t, bin)
	id := s.created(t, "t", "--payload", `{"n":1.50}`, "--metadata", `{"m":"é"}`, "--queue", "q", "--max-attempts", "4")
	s.run(t, "", "work", "--queue", "other", "--queue", "q", "--drain", "--result", "--exec",
		`printf '{"payload":%s,"metadata":%s,"env":"%s"}' "$(cat)" "$PGQUEUE_METADATA" `+
			`"$PGQUEUE_TASK_ID $PGQUEUE_TASK_NAME $PGQUEUE_QUEUE $PGQUEUE_ATTEMPT $PGQUEUE_MAX_ATTEMPTS $PGQUEUE_LEASE_NUMBER"`)
	var result struct {
		Payload  struct{ N json.Number }
		Metadata map[string]string
		Env      string
	}
	decode(t, string(s.task(t, id).Result), &result)
	if result.Payload.N != "1.50" || result.Metadata["m"] != "é" || result.Env != id+" t q 1 4 1" {
		t.Errorf("the command saw %+v", result)
	}

	id = s.created(t, "t")
	w := s.start(t, "", "work", "--drain", "--result", "--exec", "echo no json")
	if code := w.wait(t); code != 0 || !strings.Contains(w.stderr.String(), "stdout is not JSON") {
		t.Errorf("exit code %d\n%s", code, &w.stderr)
	}
	if task := s.task(t, id); task.Status != "SUCCESSFUL" || string(task.Result) != "null" {
		t.Errorf("the task is %s with result %s", task.Status, task.Result)
	}

	s.created(t, "t")
	out := lines(s.run(t, "", "work", "--drain", "--json", "--exec", "echo said"))
	if len(out) != 2 || !strings.Contains(out[0][0], `"outcome":"completed"`) || !strings.Contains(out[1][0], `"completed":1`) {
		t.Errorf("as JSON the work is %q", out)
	}
}

// cliEnvironment checks that a work --exec command inherits the worker's environment, except for the database settings and the web UI's
// token. The command receives those only if --env names them.
func cliEnvironment(t *testing.T, bin string) {
	slow.Long(t)
	s := cliWithDatabase(t, bin)
	s.env = append(s.env, "PGPASSWORD=secret", "PGSERVICEFILE=secret", "PGQUEUE_UI_TOKEN=secret secret secret", "OTHER=kept", "PGQUEUE_DEV_DIR=kept")
	seen := func(args ...string) []string {
		t.Helper()
		s.created(t, "t")
		return strings.Fields(s.run(t, "", append([]string{"work", "--drain", "--exec",
			`env | sed -n 's/^\(DATABASE_URL\|OTHER\|PG[A-Z]*\|PGQUEUE_[UD][A-Z_]*\)=.*/\1/p' | sort`}, args...)...))
	}
	if got, want := seen(), []string{"OTHER", "PGQUEUE_DATABASE_WITHHELD", "PGQUEUE_DEV_DIR"}; !slices.Equal(got, want) {
		t.Errorf("a command gets %s, want %s", got, want)
	}
	want := []string{"DATABASE_URL", "OTHER", "PGPASSWORD", "PGQUEUE_DEV_DIR"}
	if got := seen("--env", "DATABASE_URL", "--env", "PGPASSWORD"); !slices.Equal(got, want) {
		t.Errorf("a command that asks gets %s, want %s", got, want)
	}

	// If the handler runs pgqueue enqueue without inheriting DATABASE_URL, the enqueue must fail. It must not fall back to the development
	// server, where the new task would go unnoticed.
	followUp := "'" + bin + "' enqueue next --queue later"
	id := s.created(t, "t", "--max-attempts", "1")
	s.run(t, "", "work", "--drain", "--exec", followUp)
	if task := s.task(t, id); len(task.Attempts) != 1 || !strings.Contains(*task.Attempts[0].Error, "--env DATABASE_URL") {
		t.Errorf("the task is %+v", task)
	}
	id = s.created(t, "t")
	s.run(t, "", "work", "--drain", "--env", "DATABASE_URL", "--exec", followUp)
	if task := s.task(t, id); task.Status != "SUCCESSFUL" {
		t.Errorf("the task is %+v", task)
	}
}

// L31: pgqueue work listens for notifications on the database given by --listen-url, and warns if none arrive. With --no-listen, it does
// not request notifications.
func cliListenFlags(t *testing.T, bin string) {
	s := cliWithDatabase(t, bin)
	if code := s.start(t, "", "work", "--exec", "true", "--no-listen", "--listen-url", "postgres://").wait(t); code != 2 {
		t.Errorf("both flags give exit code %d", code)
	}
	if code := s.start(t, "", "work", "--exec", "true", "--listen-url", "postgres://%").wait(t); code != 2 {
		t.Errorf("an invalid URL gives exit code %d", code)
	}
	s.run(t, "", "work", "--exec", "true", "--drain", "--no-listen")
	if value[bool](t, s.connect(t), "select count(*) > 0 from pgqueue.queue where idle_until is not null") {
		t.Error("a worker with --no-listen asked for notifications")
	}
	worker := s.start(t, "", "work", "--exec", "true", "--listen-url", pgtest.Empty(t).URL())
	worker.stderr.await(t, noNotifications, 1)
	worker.signal(t, syscall.SIGTERM)
	if code := worker.wait(t); code != 0 {
		t.Errorf("exit code %d\n%s", code, &worker.stderr)
	}
}
