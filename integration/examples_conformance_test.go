package integration_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	osexec "os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/internal/relay"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// TestExampleConformance checks that the Go, Python and Node workers meet the requirements in docs/clients/protocol.md and have the features in
// the packages' pages. The handlers that each worker must provide are described in conformance/main.go.
func TestExampleConformance(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	if os.Getenv(languagesEnv) != "all" {
		t.Skipf("needs Python and Node: set %s=all", languagesEnv)
	}
	programs := buildConformance(t)
	const shortLease = "LEASE_SECONDS=6" // for scenarios that wait for a heartbeat
	scenarios := []struct {
		name string
		run  func(*conformanceEnv, *testing.T)
		env  []string
	}{
		{"outcomes", (*conformanceEnv).outcomes, []string{"POLL_SECONDS=1"}},
		{"namespace", (*conformanceEnv).namespace, []string{"PGQUEUE_NAMESPACE=Other"}},
		{"timer", (*conformanceEnv).timer, nil},
		{"concurrency", (*conformanceEnv).concurrency, nil},
		{"timeout", (*conformanceEnv).timeout, nil},
		{"cancel", (*conformanceEnv).cancellation, []string{shortLease}},
		{"reconnect", (*conformanceEnv).reconnect, nil},
		{"lost claim reply", (*conformanceEnv).lostClaimReply, nil},
		{"lost commits", (*conformanceEnv).lostCommits, []string{shortLease, "CONCURRENCY=3"}},
		{"lost lease", (*conformanceEnv).lostLease, []string{shortLease}},
		{"silent server", (*conformanceEnv).silentServer, []string{shortLease, "POLL_SECONDS=1"}},
		{"shutdown", (*conformanceEnv).shutdown, []string{shortLease}},
		{"shutdown deadline", (*conformanceEnv).shutdownDeadline, []string{"SHUTDOWN_SECONDS=1", "GRACE_SECONDS=2"}},
		{"stuck", (*conformanceEnv).stuck, []string{"GRACE_SECONDS=0.1"}},
		{"maintenance", (*conformanceEnv).maintenance, nil},
		{"steps", (*conformanceEnv).steps, nil},
		{"values", (*conformanceEnv).values, nil},
		{"children", (*conformanceEnv).children, []string{"CONCURRENCY=1", "POLL_SECONDS=1"}}, // pgqueue.retry sends no notification
		{"clean session", (*conformanceEnv).cleanSession, nil},
		{"idle connections", (*conformanceEnv).idleConnections, []string{shortLease, "CONCURRENCY=12"}},
		{"careless handlers", (*conformanceEnv).carelessHandlers, []string{"SHUTDOWN_SECONDS=1"}},
		{"health", (*conformanceEnv).health, []string{shortLease, "POLL_SECONDS=1"}},
	}
	for language, command := range conformanceWorkers {
		for _, scenario := range scenarios {
			// Three scenarios do not apply to Go. "stuck" expects the worker to exit when a handler is stuck, but a Go worker keeps running.
			// "careless handlers" tests handlers that catch the exception that suspends a task, and Go has no exceptions.
			// "idle connections" would test the application's pool, which has its own limits.
			if language == "go" && slices.Contains([]string{"stuck", "careless handlers", "idle connections"}, scenario.name) {
				continue
			}
			t.Run(language+"/"+scenario.name, func(t *testing.T) {
				t.Parallel()
				scenario.run(newConformanceEnv(t, programs, command, scenario.env), t)
			})
		}
	}
	// The Python worker above has psycopg2. These are the scenarios that depend on the driver.
	byDriver := []string{"outcomes", "timeout", "reconnect", "lost commits", "silent server", "maintenance", "clean session", "health"}
	for _, scenario := range scenarios {
		if slices.Contains(byDriver, scenario.name) {
			t.Run("psycopg3/"+scenario.name, func(t *testing.T) {
				t.Parallel()
				command := pythonWithLibraries(t) + " " + conformanceWorkers["python"]
				scenario.run(newConformanceEnv(t, programs, command, append([]string{"PGQUEUE_DRIVER=psycopg"}, scenario.env...)), t)
			})
		}
	}
	t.Run("relay", func(t *testing.T) {
		t.Parallel()
		newConformanceEnv(t, programs, conformanceWorkers["go"], nil).relay(t)
	})
}

// buildConformance builds the Go worker, and returns its directory.
func buildConformance(t *testing.T) string {
	t.Helper()
	programs := t.TempDir()
	if out, err := osexec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", programs, "./conformance").CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	return programs
}

var conformanceWorkers = map[string]string{
	"go": "go run ./integration/conformance", "python": "examples/python/conformance.py", "node": "node examples/node/conformance.js",
}

// conformanceEnv holds a worker process under test and its database. The worker's role has only the privileges of grant_worker and INSERT
// on two example tables. The database's default isolation level is SERIALIZABLE.
type conformanceEnv struct {
	exampleEnv

	command, role, gates string
	proxy                *relay.Relay
	p                    *Process
}

func newConformanceEnv(t *testing.T, programs, command string, settings []string) *conformanceEnv {
	t.Helper()
	c := &conformanceEnv{exampleEnv: newExampleEnv(t, programs, pgtest.WithIsolation(Serializable)), command: command, gates: t.TempDir()}
	c.role = (&Env{Pool: c.pool}).Role(t, "worker")
	Exec(t, c.pool, "select pgqueue.grant_worker($1)", c.role)
	Exec(t, c.pool, "grant insert on public.shop_invoice, public.shop_reservation to "+Quoted(c.role))
	server := &c.pool.Config().ConnConfig.Config
	network, target := pgconn.NetworkAddress(server.Host, server.Port)
	c.proxy = relay.Start(t, network, target)
	address := url.URL{Scheme: "postgres", User: url.UserPassword(c.role, RolePassword), Host: c.proxy.Address, Path: server.Database}
	// The worker polls only every 600 seconds, so a missed notification makes the test time out.
	c.Environ = append(c.Environ, "DATABASE_URL="+address.String()+"?sslmode=disable", "GATES="+c.gates,
		"CONCURRENCY=2", "LEASE_SECONDS=30", "POLL_SECONDS=600", "SHUTDOWN_SECONDS=600", "GRACE_SECONDS=600")
	c.Environ = append(c.Environ, settings...)
	return c
}

// launch starts the worker and waits until it is idle.
func (c *conformanceEnv) launch(t *testing.T) {
	t.Helper()
	p := c.example(t, c.command)
	c.p = p
	t.Cleanup(func() {
		if p.Cmd.ProcessState == nil {
			p.Wait(t) // The process has already been killed, because t.Context is cancelled before cleanup functions run.
		}
		if t.Failed() {
			t.Logf("worker output:\n%s%s", &p.Stdout, &p.Stderr)
		}
	})
	c.await(t, c.p, "ask for notifications", "pgqueue.queue where waiters is not null")
}

// add enqueues a task. The other helpers identify the task by its payload.
func (c *conformanceEnv) add(t *testing.T, name, payload string, options ...string) {
	t.Helper()
	args := append([]string{"$1", "to_jsonb($2::text)"}, options...)
	Exec(t, c.pool, "select pgqueue.enqueue("+strings.Join(args, ", ")+")", name, payload)
}

// begin enqueues a task and waits for its handler to start.
func (c *conformanceEnv) begin(t *testing.T, name, payload string, options ...string) {
	t.Helper()
	c.add(t, name, payload, options...)
	c.p.Stdout.Await(t, "started "+payload, 1)
}

func (c *conformanceEnv) release(t *testing.T, payload string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(c.gates, payload), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

// reaches waits until a summary of the task with this payload matches a LIKE pattern. The summary is the task's status, attempt number,
// result and errors, separated by spaces, such as "SUCCESSFUL 1 hello".
func (c *conformanceEnv) reaches(t *testing.T, payload, pattern string) {
	t.Helper()
	const state = `(select concat_ws(' ', status, attempt, result #>> '{}', (select string_agg(error, '; ') from pgqueue.attempt where task_id = t.id))
		from pgqueue.task t where payload = to_jsonb($1::text))`
	Eventually(t, func() bool { return Value[bool](t, c.pool, "select "+state+" like $2 escape ''", payload, pattern) }, func() string {
		return fmt.Sprintf("task %q is %q, want %q", payload, Value[string](t, c.pool, "select "+state, payload), pattern)
	})
}

func (c *conformanceEnv) outcomes(t *testing.T) {
	c.launch(t)
	c.add(t, "unknown", "unhandled")
	const text = `'); \' "é" %s $1`
	c.add(t, "echo", text)
	c.reaches(t, text, "SUCCESSFUL 1 "+text)
	for payload, want := range map[string]string{
		"error": `FAILED 2 boom '\%`, "panic": "FAILED 2 %boom%", "discard": "DISCARDED 1 %boom%",
	} {
		c.add(t, "end", payload, "max_attempts => 2", "backoff => '100 ms'")
		c.reaches(t, payload, want)
	}
	c.add(t, "end", "snooze")
	c.await(t, c.p, "snooze", "pgqueue.task where status = 'READY' and attempt = 0 and run_after > now() + interval '50 minutes'")
	c.add(t, "end", "retry")
	c.await(t, c.p, "delay a retry", "pgqueue.task where status = 'READY' and attempt = 1 and run_after > now() + interval '50 minutes'")
	c.add(t, "count", "progress", "backoff => '1 ms'")
	c.reaches(t, "progress", "SUCCESSFUL 2 2 again")
	c.fields(t)
	c.reaches(t, "unhandled", "READY 0")
}

func (c *conformanceEnv) fields(t *testing.T) {
	t.Helper()
	c.add(t, "fields", "all", "priority => 7", "max_attempts => 3", "timeout => '90.5 s'", `metadata => '{"trace": [1]}'`, "resource_keys => '{a,b}'",
		"run_after => '2001-02-03 04:05:06.789+00'", "scheduled_at => '1969-07-20 20:17:40.5+00'")
	c.reaches(t, "all", "SUCCESSFUL 1 %")
	var missing []string
	if c.command == conformanceWorkers["go"] {
		missing = []string{"timeout", "run_after", "claimed_at"} // Go handlers get a context deadline and Task.Waited instead of these fields.
	}
	var got, want string
	err := c.pool.QueryRow(t.Context(), `select (result || jsonb_build_object('fence', (result ->> 'fence')::bigint > 0))::text,
			(jsonb_build_object('id', id, 'name', name, 'queue', queue, 'payload', payload, 'metadata', metadata, 'resource_keys', resource_keys,
			'priority', 7, 'attempt', 1, 'max_attempts', 3, 'lease_number', lease_number, 'fence', true, 'timeout', 90.5,
			'run_after', 981173106789, 'scheduled_at', -14182939500, 'created_at', floor(extract(epoch from created_at) * 1000),
			'claimed_at', floor(extract(epoch from started_at) * 1000)) - coalesce($1::text[], '{}'))::text
		from pgqueue.task where name = 'fields'`, missing).Scan(&got, &want)
	if err != nil || got != want {
		t.Errorf("the handler got\n%s, want\n%s, error %v", got, want, err)
	}
	unread := Value[[]string](t, c.pool, `select array(select attname::text from pg_attribute
		where attrelid = 'pgqueue.claimed_task'::regclass and not attisdropped and not $1::text::jsonb ? attname order by attnum)`, got)
	if !slices.Equal(unread, missing) {
		t.Errorf("the handler does not get the fields %v", unread)
	}
}

func (c *conformanceEnv) namespace(t *testing.T) {
	c.launch(t)
	c.add(t, "echo", "outside")
	c.add(t, "echo", "inside", "namespace => 'Other'")
	c.reaches(t, "inside", "SUCCESSFUL 1 inside")
	c.reaches(t, "outside", "READY 0")
}

func (c *conformanceEnv) timer(t *testing.T) {
	c.launch(t)
	c.add(t, "echo", "later", "delay => '2 s'")
	c.reaches(t, "later", "SUCCESSFUL 1 later")
}

func (c *conformanceEnv) concurrency(t *testing.T) {
	c.launch(t)
	c.begin(t, "wait", "a")
	Exec(t, c.pool, `select pgqueue.enqueue('wait', '"b"', priority => 1), pgqueue.enqueue('wait', '"c"', max_attempts => 1)`)
	c.p.Stdout.Await(t, "started b", 1)
	// Tasks a and b fill both slots. A worker may claim further tasks in advance, but not a task on its last attempt. Task c has
	// max_attempts 1, so it must not be claimed yet.
	if n := c.rows(t, "pgqueue.task where status = 'RUNNING'"); n != 2 {
		t.Errorf("%d tasks are claimed for two slots", n)
	}
	c.release(t, "a")
	c.p.Stdout.Await(t, "started c", 1)
	if before, _, _ := strings.Cut(c.p.Stdout.String(), "started c"); !strings.Contains(before, "ended a") {
		t.Error("three tasks ran in two slots")
	}
}

// timeout checks that a handler is stopped at its task's timeout. This includes a handler whose transaction has locked the task with
// pgqueue.guard and is waiting for another lock.
func (c *conformanceEnv) timeout(t *testing.T) {
	c.launch(t)
	locked := c.lockedOrder(t, 1)
	c.add(t, "wait", "slow", "timeout => '100 ms'", "max_attempts => 1")
	c.add(t, "write", "blocked", "timeout => '1 s'", "max_attempts => 1")
	c.reaches(t, "slow", "FAILED 1 %timed out%")
	c.reaches(t, "blocked", "FAILED 1 %timed out%")
	c.add(t, "write", "next")
	c.awaitBlocked(t, locked.PgConn().PID(), c.p)
	if c.rows(t, "(select from pgqueue.task where status = 'RUNNING' for update skip locked) t") != 0 {
		t.Error("the transaction is not guarded")
	}
	Exec(t, locked, "rollback")
	// Every "write" task inserts the same invoice, so task "next" can succeed only if the insert of task "blocked" was not committed.
	c.reaches(t, "next", "SUCCESSFUL 1")
	if c.rows(t, "public.shop_invoice") != 1 {
		t.Error("the invoice was not committed")
	}
}

func (c *conformanceEnv) cancellation(t *testing.T) {
	c.launch(t)
	c.begin(t, "wait", "a")
	c.begin(t, "wait", "b")
	Exec(t, c.pool, `select pgqueue.cancel(id) from pgqueue.task where payload = '"a"'`)
	c.reaches(t, "a", "DISCARDED 1%")
	c.release(t, "b")
	c.reaches(t, "b", "SUCCESSFUL 1")
}

// Dropped connections neither interrupt a handler nor lose its outcome.
func (c *conformanceEnv) reconnect(t *testing.T) {
	c.launch(t)
	c.begin(t, "wait", "a")
	Exec(t, c.pool, "select pg_terminate_backend(pid) from pg_stat_activity where usename = $1", c.role)
	c.add(t, "echo", "b")
	c.reaches(t, "b", "SUCCESSFUL 1 b")
	c.proxy.DropRequest.Store(Ptr("marker"))
	c.add(t, "echo", "marker")
	c.reaches(t, "marker", "SUCCESSFUL 1 marker")
	c.release(t, "a")
	c.reaches(t, "a", "SUCCESSFUL 1")
	if c.proxy.DropRequest.Load() != nil || strings.Count(c.p.Stdout.String(), "started a") != 1 {
		t.Error("want one dropped outcome and one run of task a")
	}
}

func (c *conformanceEnv) lostClaimReply(t *testing.T) {
	c.launch(t)
	lose := func(payload string) {
		c.proxy.DropReply.Store(&payload)
		c.add(t, "echo", payload, "max_attempts => 1")
		c.reaches(t, payload, "SUCCESSFUL 1 "+payload)
		if c.proxy.DropReply.Load() != nil {
			t.Error("no reply was dropped")
		}
	}
	lose("while idle")
	c.begin(t, "wait", "a")
	lose("while busy")
	c.release(t, "a")
	c.reaches(t, "a", "SUCCESSFUL 1")
	if n := strings.Count(c.p.Stdout.String(), "started a"); n != 1 {
		t.Errorf("the running task started %d times", n)
	}
}

// lostCommits, L37: the worker recovers from a failover that drops none of its connections, as behind a pooler. The new primary lacks the
// outcome of one task. It also lacks the claim of another, and has given that one to the worker again in a reply that was lost.
func (c *conformanceEnv) lostCommits(t *testing.T) {
	c.launch(t)
	c.begin(t, "wait", "survivor")
	c.begin(t, "wait", "claim")
	lease := Value[string](t, c.pool, "select min(lease_id::text) from pgqueue.task")
	Exec(t, c.pool, fmt.Sprintf(`do $$ begin
		set local pgqueue.notify = off;
		perform pgqueue.hand_back(array[id], array[lease_number]) from (select * from pgqueue.task where payload = '"claim"' offset 0) t;
		perform pgqueue.enqueue('echo', '"outcome"', max_attempts => 1);
		perform pgqueue.claim('%s', max_tasks => 2);
		update pgqueue.lease set server_started_at = 'epoch';
	end $$`, lease))
	c.reaches(t, "outcome", "SUCCESSFUL 1 outcome")
	c.p.Stdout.Await(t, "ended claim", 1)
	c.p.Stdout.Await(t, "started claim", 2)
	if n := c.rows(t, "pgqueue.list_workers()"); n != 1 {
		t.Errorf("the worker is listed %d times", n)
	}
	c.release(t, "survivor")
	c.reaches(t, "survivor", "SUCCESSFUL 1")
	c.await(t, c.p, "close the retired lease", "(select) t where not exists (select from pgqueue.lease where id::text = $1 and closed_at is null)", lease)
	c.release(t, "claim")
	c.reaches(t, "claim", "SUCCESSFUL 1")
	if n := strings.Count(c.p.Stdout.String(), "started "); n != 3 {
		t.Errorf("%d handlers started, want the survivor once and the lost claim twice", n)
	}
}

func (c *conformanceEnv) lostLease(t *testing.T) {
	c.launch(t)
	c.begin(t, "wait", "a")
	Exec(t, c.pool, "select pgqueue.close_lease(id) from pgqueue.lease")
	c.p.Stdout.Await(t, "ended a", 1)
	c.p.Stdout.Await(t, "started a", 2)
	c.release(t, "a")
	c.reaches(t, "a", "SUCCESSFUL 1")
}

// silentServer checks that when the server stops replying, the worker detects the expiry of its lease by its own clock and stops its
// handlers. The worker must also abandon the unresponsive connections, so that it can recover.
func (c *conformanceEnv) silentServer(t *testing.T) {
	c.launch(t)
	c.begin(t, "wait", "a")
	c.proxy.Silent.Store(true)
	c.p.Stdout.Await(t, "ended a", 1)
	c.reports(t, pgqueue.Health{Problem: "the worker has no valid lease", Running: true})
	c.release(t, "a")
	c.proxy.Silent.Store(false)
	c.reaches(t, "a", "SUCCESSFUL%")
}

func (c *conformanceEnv) shutdown(t *testing.T) {
	c.launch(t)
	c.begin(t, "wait", "a")
	c.begin(t, "wait", "b")
	c.p.Signal(t, syscall.SIGTERM)
	c.p.Stdout.Await(t, "stopping", 1)
	c.reports(t, pgqueue.Health{Healthy: true, Running: true, Draining: true, LeaseValid: true})
	c.add(t, "echo", "late")
	c.release(t, "a")
	c.await(t, c.p, "send heartbeats during shutdown", "pgqueue.lease where renewed_at > (select max(finished_at) from pgqueue.task)")
	c.release(t, "b")
	c.stopped(t, c.p, language{}, syscall.SIGTERM)
	c.reaches(t, "a", "SUCCESSFUL 1")
	c.reaches(t, "b", "SUCCESSFUL 1")
	c.reaches(t, "late", "READY 0")
}

func (c *conformanceEnv) shutdownDeadline(t *testing.T) {
	c.launch(t)
	c.begin(t, "wait", "a")
	c.begin(t, "hang", "b")
	c.p.Signal(t, syscall.SIGTERM)
	c.stopped(t, c.p, language{}, syscall.SIGTERM)
	c.p.Stdout.Await(t, "ended a", 1)
	c.reaches(t, "a", "READY 0")
	c.reaches(t, "b", "READY 0")
}

// stuck checks that the worker process exits if a handler ignores its timeout. The worker first lets its other tasks finish. The stuck
// task's attempt counts toward its attempt limit.
func (c *conformanceEnv) stuck(t *testing.T) {
	c.launch(t)
	c.begin(t, "wait", "a")
	c.begin(t, "hang", "b", "timeout => '1 s'")
	c.p.Stderr.Await(t, "is stuck", 1)
	c.reports(t, pgqueue.Health{Healthy: true, Running: true, Draining: true, LeaseValid: true, StuckHandlers: 1})
	c.release(t, "a")
	if code := c.p.Wait(t); code != 1 {
		t.Errorf("exit code %d, want 1", code)
	}
	c.reaches(t, "a", "SUCCESSFUL 1")
	c.reaches(t, "b", "RUNNING 1") // until the lease expires
}

// reports waits until the worker's health endpoint returns want. LastHeartbeat is not compared, but must be set.
func (c *conformanceEnv) reports(t *testing.T, want pgqueue.Health) {
	t.Helper()
	c.p.Stdout.Await(t, "health ", 1)
	_, printed, _ := strings.Cut(c.p.Stdout.String(), "health ")
	var status int
	var body string
	Eventually(t, func() bool {
		status, body = Fetch(t, "http://"+strings.Fields(printed)[0]+"/healthz", "")
		var got pgqueue.Health
		if err := json.Unmarshal([]byte(body), &got); err != nil {
			t.Fatalf("health is %q: %v", body, err)
		}
		want.LastHeartbeat = got.LastHeartbeat
		return got == want && !got.LastHeartbeat.IsZero()
	}, func() string { return fmt.Sprintf("health is %s, want %+v", body, want) })
	if want.Healthy && status != http.StatusOK || !want.Healthy && status != http.StatusServiceUnavailable {
		t.Errorf("status %d for %s", status, body)
	}
}

func (c *conformanceEnv) health(t *testing.T) {
	c.launch(t)
	healthy := pgqueue.Health{Healthy: true, Running: true, LeaseValid: true}
	c.reports(t, healthy)
	Exec(t, c.pool, "revoke execute on function pgqueue.poll from "+Quoted(c.role))
	c.reports(t, pgqueue.Health{Problem: "the worker cannot claim tasks (SQLSTATE 42501)", Running: true, LeaseValid: true})
	Exec(t, c.pool, "grant execute on function pgqueue.poll to "+Quoted(c.role))
	c.reports(t, healthy)
}

func (c *conformanceEnv) maintenance(t *testing.T) {
	c.add(t, "expired", "old")
	Exec(t, c.pool, "select pgqueue.complete(id, lease_number) from pgqueue.claim(pgqueue.open_lease('dead'))")
	Exec(t, c.pool, "select pgqueue.set_retention('1 ms', task_name => 'expired')")
	c.add(t, "unknown", "orphan")
	Exec(t, c.pool, "select from pgqueue.claim(pgqueue.open_lease('dead'))")
	Exec(t, c.pool, "update pgqueue.lease set expires_at = now()")
	c.launch(t)
	Exec(t, c.pool, `select pgqueue.declare_schedule('tick', '{"task_name": "echo", "payload": "tick"}', every => '1 s')`)
	c.reaches(t, "orphan", "READY%")
	c.await(t, c.p, "run schedules", "pgqueue.task where name = 'echo' and status = 'SUCCESSFUL'")
	c.await(t, c.p, "wake blocked tasks", "pgqueue.chore where name = 'wake'")
	c.await(t, c.p, "prune", "(select) t where not exists (select from pgqueue.task where name = 'expired')")
}
