package operate_test

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// maintenance is a running "pgqueue maintain" process.
type maintenance struct {
	*Process

	url string
}

func maintain(t *testing.T, s CLIEnv, args ...string) maintenance {
	t.Helper()
	p := s.Start(t, "", append([]string{"maintain", "--address", "127.0.0.1:0"}, args...)...)
	p.Stderr.Await(t, "maintenance started", 1)
	return maintenance{p, "http://" + regexp.MustCompile(`address=(\S+)`).FindStringSubmatch(p.Stderr.String())[1]}
}

func (m maintenance) stop(t *testing.T) {
	t.Helper()
	m.Signal(t, syscall.SIGTERM)
	if code := m.Wait(t); code != 0 {
		t.Errorf("exit code %d after SIGTERM:\n%s", code, &m.Stderr)
	}
}

func (m maintenance) awaitHealth(t *testing.T, status int, text string) {
	t.Helper()
	var code int
	var body string
	Eventually(t, func() bool {
		code, body = Fetch(t, m.url+"/healthz", "")
		return code == status && strings.Contains(body, text)
	}, func() string { return fmt.Sprintf("health is %d %s, want %d with %q", code, body, status, text) })
}

// scrape fetches /metrics and returns the value of each sample, keyed by its metric name and labels.
func (m maintenance) scrape(t *testing.T) map[string]float64 {
	t.Helper()
	code, body := Fetch(t, m.url+"/metrics", "")
	if code != http.StatusOK {
		t.Fatalf("status %d: %s", code, body)
	}
	samples := make(map[string]float64)
	for _, match := range regexp.MustCompile(`(?m)^(\w.*) (\S+)$`).FindAllStringSubmatch(body, -1) {
		var err error
		if samples[match[1]], err = strconv.ParseFloat(match[2], 64); err != nil {
			t.Fatal(err)
		}
	}
	return samples
}

// cliAsRole creates a database role and grants it the given kinds of access to all namespaces. It returns a CLIEnv that connects as the
// role, and the role's name.
func cliAsRole(t *testing.T, e *Env, kinds ...gen.RoleKind) (CLIEnv, string) {
	t.Helper()
	role := e.Role(t, "maintain")
	for _, kind := range kinds {
		e.Grant(t, kind, role)
	}
	return CLIWithURL(CLIBinary(t), e.DB.URL("user", role, "password", RolePassword)), role
}

func TestMaintain_Jobs(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	s, role := cliAsRole(t, e, gen.RoleKindWorker, gen.RoleKindReader)
	Exec(t, e.Pool, "select pgqueue.enqueue('crashed', namespace => $1::text)", e.NS)
	Exec(t, e.Pool, "select pgqueue.claim($1, namespace => $2::text)", e.Lease(t, time.Hour), e.NS)
	e.ExpireLeases(t)
	m := maintain(t, s)
	m.awaitHealth(t, http.StatusOK, `"healthy":true`)

	// The running process must also maintain the namespace "later", which did not exist when it started.
	Exec(t, e.Pool, `select pgqueue.declare_schedule('tick', '{"task_name": "tick", "active_key": "k"}', every => '1 second', namespace => 'later')`)
	Exec(t, e.Pool, "select pgqueue.set_retention(failed_retention => '0')")
	Exec(t, e.Pool, "select pgqueue.enqueue('expired and pruned', expires_at => '2000-01-01Z')")
	var tasks string
	Eventually(t, func() bool {
		tasks = Value[string](t, e.Pool, "select string_agg(name || ' ' || status, ', ' order by name) from pgqueue.task_view")
		return tasks == "crashed READY, tick READY"
	}, func() string { return "the tasks are " + tasks })
	if n := Value[int](t, e.Pool, "select count(*) from pgqueue.lease where worker is not null and namespace <> $1::text", e.NS); n != 0 {
		t.Errorf("it opened %d leases", n)
	}

	Exec(t, e.Pool, "revoke execute on function pgqueue.run_job from "+Quoted(role))
	m.awaitHealth(t, http.StatusServiceUnavailable, "schedules (SQLSTATE 42501)")
	Exec(t, e.Pool, "select pgqueue.renew_grants()")
	m.awaitHealth(t, http.StatusOK, `"healthy":true`)
	m.stop(t)
}

func TestMaintain_CannotStart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	reader, _ := cliAsRole(t, e, gen.RoleKindReader)
	reader.Fails(t, 1, "", "permission denied for function reap_lost", "maintain", "--address", "127.0.0.1:0")
	reader.Fails(t, 1, "", "grant_worker", "maintain", "--address", "127.0.0.1:0")
	reader.Fails(t, 1, "", "grant_worker", "work", "--exec", "true")
	worker, _ := cliAsRole(t, e, gen.RoleKindWorker)
	worker.Fails(t, 1, "", "permission denied for function list_namespaces", "maintain", "--address", "127.0.0.1:0")
	worker.Fails(t, 1, "", "grant_reader", "maintain", "--address", "127.0.0.1:0")
	worker.Fails(t, 2, "", "--metrics-timeout must be at least 1ms", "maintain", "--address", "127.0.0.1:0", "--metrics-timeout", "0s")
	worker.Fails(t, 2, "", "it must be HOST:PORT", "maintain", "--address", "7433")

	m := maintain(t, worker, "--namespace", "one")
	m.awaitHealth(t, http.StatusOK, `"healthy":true`)
	worker.Fails(t, 1, "", "cannot listen on", "maintain", "--address", strings.TrimPrefix(m.url, "http://"))
	m.stop(t)
}

func TestQ5_Metrics(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	s, role := cliAsRole(t, e, gen.RoleKindWorker, gen.RoleKindReader)
	if os.Getenv(pgtest.CitusURLEnv) != "" { // on Citus, reading a view also requires SELECT on its tables
		Exec(t, e.Pool, "grant pg_read_all_data to "+Quoted(role))
	}
	// Give each status a different number of tasks, so that the test fails if a metric reads the wrong column.
	Exec(t, e.Pool, `do $$
		declare
			lease uuid := pgqueue.open_lease('w', '1 hour');
		begin
			perform pgqueue.enqueue('t', max_attempts => 1) from generate_series(1, 20);
			perform pgqueue.complete(id, lease_number) from pgqueue.claim(lease, max_tasks => 2);
			perform pgqueue.fail(id, lease_number, 'no') from pgqueue.claim(lease, max_tasks => 3);
			perform pgqueue.discard((pgqueue.enqueue('t')).task_id) from generate_series(1, 4);
			perform pgqueue.claim(lease, max_tasks => 5);
			perform pgqueue.enqueue('pending "type"', delay => '1 day') from generate_series(1, 6);
			perform pgqueue.declare_task('declared', queue => 'mail', namespace => 'empty');
		end $$`)
	m := maintain(t, s, "--namespace", "other")
	const (
		queue     = `{namespace="default",queue="default"}`
		ofType    = `{namespace="default",queue="default",task_name="t"}`
		failed    = "pgqueue_tasks_failed_total" + ofType
		startable = "pgqueue_startable_tasks" + queue
	)
	want := func(samples map[string]float64, name string, value float64) {
		t.Helper()
		if got, found := samples[name]; !found || got != value {
			t.Errorf("%s is %v (found: %t), want %v", name, got, found, value)
		}
	}
	samples := m.scrape(t)
	if samples["pgqueue_up"] != 1 {
		m.stop(t)
		t.Fatalf("the scrape failed:\n%s", &m.Stderr)
	}
	for name, value := range map[string]float64{
		"pgqueue_up": 1, "pgqueue_ready_tasks" + queue: 10, startable: 10, "pgqueue_stuck_handlers": 0,
		"pgqueue_successful_tasks" + queue: 2, "pgqueue_failed_tasks" + queue: 3, "pgqueue_discarded_tasks" + queue: 4,
		"pgqueue_running_tasks" + queue: 5, "pgqueue_scheduled_tasks" + queue: 6, "pgqueue_workers" + queue: 1, "pgqueue_lost_tasks" + queue: 0,
		"pgqueue_tasks_successful_total" + ofType: 2, failed: 3, "pgqueue_tasks_discarded_total" + ofType: 4,
		"pgqueue_tasks_timed_total" + ofType: 5, "pgqueue_tasks_lost_total" + ofType: 0,

		`pgqueue_tasks_failed_total{namespace="default",queue="default",task_name="pending \"type\""}`: 0,
		`pgqueue_tasks_failed_total{namespace="empty",queue="mail",task_name="declared"}`:              0,
		`pgqueue_diagnose_findings{check_name="schedules",severity="OK"}`:                              1,
	} {
		want(samples, name, value)
	}

	Exec(t, e.Pool, "revoke execute on function pgqueue.list_counters from "+Quoted(role))
	samples = m.scrape(t)
	want(samples, "pgqueue_up", 0)
	want(samples, startable, 10)
	if stale, found := samples[failed]; found {
		t.Errorf("%s is still %v", failed, stale)
	}
	m.Stderr.Await(t, "permission denied for function list_counters", 1)
	Exec(t, e.Pool, "select pgqueue.renew_grants()")
	want(m.scrape(t), "pgqueue_up", 1)
	m.stop(t)

	m = maintain(t, s, "--namespace", "other", "--metrics-timeout", "100ms")
	locker := e.Session(t, ReadCommitted)
	Exec(t, locker, "begin")
	Exec(t, locker, "lock table pgqueue.task_count")
	want(m.scrape(t), "pgqueue_up", 0)
	Exec(t, locker, "rollback")
	m.stop(t)
}

func TestT7_MaintainLogsRejectedSchedule(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	s, _ := cliAsRole(t, e, gen.RoleKindWorker, gen.RoleKindReader)
	Exec(t, e.Pool, RejectedSchedule)
	m := maintain(t, s)
	m.Stderr.Await(t, "sync-eu", 1)
	m.stop(t)
}
