package integration_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Each case causes one problem, which diagnose must report. It must report nothing else, except for the checks in diagnosisCase.also.
// Unless diagnosisCase.byHand is set, running the SQL in the finding's remedy must fix the problem.
func TestDiagnose_ProblemsAndRemedies(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "the statistics of the rows are on the other nodes")
	t.Parallel()
	healthy, _ := newClockEnv(t, pgtest.Private())
	if findings := problems(t, healthy.pool, gen.DiagnoseParams{Thorough: ptr(true)}); len(findings) > 0 {
		t.Fatalf("a new database has problems: %s", show(findings))
	}
	for name, sick := range diagnosisCases {
		t.Run(name, func(t *testing.T) {
			if sick.check == "bloat" || sick.check == "dead_rows" { // these cases need very large tables
				slow.Long(t)
			}
			t.Parallel()
			e, clock := newClockEnv(t, pgtest.Private())
			sick.cause(t, e, clock)
			var found *gen.Finding
			for _, f := range awaitFindings(t, e.pool, sick.check) {
				switch {
				case f.CheckName == sick.check && found == nil:
					found = &f
				case !slices.Contains(sick.also, f.CheckName):
					t.Errorf("also found: %s", show(f))
				}
			}
			if found.Severity != sick.severity || !strings.Contains(found.Description, sick.words) || found.Remedy == nil {
				t.Fatalf("found %s, want %s %q", show(found), sick.severity, sick.words)
			}
			if sick.byHand {
				return
			}
			applyRemedy(t, e.session(t, readCommitted), *found.Remedy)
			var left []gen.Finding
			eventually(t, func() bool {
				left = slices.DeleteFunc(problems(t, e.pool, gen.DiagnoseParams{Thorough: ptr(true)}), func(f gen.Finding) bool {
					return f.CheckName != sick.check
				})
				return len(left) == 0
			}, func() string { return "after " + *found.Remedy + " still found: " + show(left) })
		})
	}
}

// If a worker declares no queues, diagnose cannot determine whether it serves a given queue. The finding has severity OK, but its
// description mentions the uncertainty.
func TestDiagnose_UndeclaredQueues(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	want := func(prefix string) {
		t.Helper()
		got := value[[]string](t, e.pool,
			"select array_agg(severity || ' ' || description) from pgqueue.diagnose(namespace => $1::text) where check_name = 'waiting_tasks'", e.ns)
		if len(got) != 1 || !strings.HasPrefix(got[0], prefix) {
			t.Errorf("the findings are %q, want one that starts with %q", got, prefix)
		}
	}
	exec(t, e.pool, "select pgqueue.open_lease('w', '10 min', task_names => '{t}', namespace => $1::text)", e.ns)
	want("OK Every due task")
	e.enqueueItems(t, `[{"task_name": "t", "queue": "a"}, {"task_name": "t", "queue": "b"}]`)
	want("OK Worker w declares no queues, so it is unknown whether queue a")
	unhandled := e.enqueueItems(t, `[{"task_name": "other", "queue": "c"}]`)[0]
	want("WARNING No worker of queue c can run other")
	e.discard(t, e.pool, unhandled)
	e.openWorkerLease(t, []string{"a", "b"}, nil)
	want("OK Every due task")
}

// problems returns the findings of diagnose that are not OK. It also asserts that every check is reported, and that no check is reported
// both as OK and as a problem.
func problems(t testing.TB, db gen.DB, p gen.DiagnoseParams) []gen.Finding {
	t.Helper()
	findings, err := gen.Diagnose(t.Context(), db, p)
	if err != nil {
		t.Fatal(err)
	}
	var bad []gen.Finding
	fine := map[string]int{}
	for _, f := range findings {
		if f.Severity == gen.SeverityOK {
			fine[f.CheckName]++
		} else {
			bad = append(bad, f)
		}
	}
	for _, f := range bad {
		if fine[f.CheckName] > 0 {
			t.Errorf("%s is both fine and not: %s", f.CheckName, show(f))
		}
		fine[f.CheckName] = 1
	}
	want := 15
	if p.Namespace == nil {
		want = 24
	}
	if p.Thorough != nil && *p.Thorough {
		want++
	}
	if len(fine) != want {
		t.Errorf("%d checks, want %d: %s", len(fine), want, show(findings))
	}
	return bad
}

// awaitFindings polls diagnose until the named check reports a problem, and returns all problems found. Polling is needed because the
// server's statistics lag slightly.
func awaitFindings(t *testing.T, db gen.DB, check string) (found []gen.Finding) {
	t.Helper()
	eventually(t, func() bool {
		found = problems(t, db, gen.DiagnoseParams{Thorough: ptr(true)})
		for _, f := range found {
			if f.CheckName == check {
				return true
			}
		}
		return false
	}, func() string { return "not found: " + check + ", but " + show(found) })
	return found
}

var command = regexp.MustCompile("`((?:select|call|alter|grant|revoke|vacuum|rollback|reindex) [^`]*)`")

// applyRemedy runs the SQL commands that a finding's remedy quotes in backticks. If the remedy offers alternatives, only the first is run.
func applyRemedy(t *testing.T, conn *pgx.Conn, remedy string) {
	t.Helper()
	remedy, _, _ = strings.Cut(remedy, "`, or ")
	remedy, _, _ = strings.Cut(remedy+"`", "`, then grant")
	commands := command.FindAllStringSubmatch(remedy+"`", -1)
	if len(commands) == 0 {
		t.Fatalf("no command in %q", remedy)
	}
	for _, c := range commands {
		exec(t, conn, c[1])
	}
}

// openWorkerLease opens a lease for a worker with these queues and task types.
func (e *env) openWorkerLease(t *testing.T, queues, taskNames []string) {
	t.Helper()
	p := gen.OpenLeaseParams{Worker: "w", Length: ptr(time.Hour), Queues: queues, TaskNames: taskNames, Namespace: &e.ns}
	if _, err := gen.OpenLease(t.Context(), e.pool, p); err != nil {
		t.Fatal(err)
	}
}

// blockOnResourceKey enqueues tasks with the resource key, and tries to claim each, until n of them are blocked on the key. If the key has
// free capacity, the first tasks are claimed and do not count toward n.
func (e *env) blockOnResourceKey(t *testing.T, n int, key string) {
	t.Helper()
	lease := e.lease(t, time.Hour)
	for waiting := 0; waiting < n; {
		e.add(t, gen.EnqueueParams{ResourceKeys: []string{key}})
		if len(e.claimMany(t, e.pool, lease, 1)) == 0 {
			waiting++
		}
	}
}

// Situations that resemble problems must produce no finding.
func TestDiagnose_Healthy(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t, pgtest.Private())
	for _, k := range roleKinds {
		name := e.role(t, "granted")
		if k.kind == "" { // This role has no pgqueue grant. It may only call pending_holder, and diagnose must accept that.
			exec(t, e.pool, "grant usage on schema pgqueue to "+quoted(name))
			exec(t, e.pool, "grant execute on function pgqueue.pending_holder(text, text, text) to "+quoted(name))
			continue
		}
		e.grant(t, k.kind, name)
		e.grant(t, k.kind, e.role(t, "bound"), e.ns)
	}
	// A backlog is not a problem while a worker is processing it.
	lease := e.lease(t, time.Hour)
	first := e.claim(t, e.pool, lease, e.create(t, e.active("first")))
	second := e.create(t, e.active("second"))
	e.create(t, request{TaskName: "t", Queue: ptr("scheduled"), Delay: ptr(24 * time.Hour), Namespace: &e.ns})
	if err := gen.PauseQueue(t.Context(), e.pool, gen.PauseQueueParams{Queue: "empty", Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
	failed := e.create(t, request{TaskName: "t", Queue: ptr("failing"), MaxAttempts: ptr(1), Namespace: &e.ns})
	e.fail(t, e.pool, e.claim(t, e.pool, lease, failed, "failing"), gen.TaskStatusFailed)
	clock.forward(t, 30*time.Minute)
	if found := problems(t, e.pool, gen.DiagnoseParams{Thorough: ptr(true)}); len(found) > 0 {
		t.Errorf("found %s", show(found))
	}
	if found := problems(t, e.pool, gen.DiagnoseParams{Namespace: &e.ns}); len(found) > 0 {
		t.Errorf("found in the namespace %s", show(found))
	}
	if found, err := e.client(t).Diagnose(t.Context(), pgqueue.DiagnoseOptions{}); err != nil || len(found) != 24 {
		t.Errorf("the client finds %s, %v", show(found), err)
	}

	// Old tasks are a problem only if they are past their retention.
	e.complete(t, e.pool, first)
	e.complete(t, e.pool, e.claim(t, e.pool, lease, second))
	clock.forward(t, 20*24*time.Hour)
	for retention, want := range map[time.Duration]bool{20 * 24 * time.Hour: false, 18 * 24 * time.Hour: true} {
		if err := gen.SetRetention(t.Context(), e.pool, gen.SetRetentionParams{Retention: &retention, Queue: ptr("default"), Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
		found := slices.ContainsFunc(problems(t, e.pool, gen.DiagnoseParams{}), func(f gen.Finding) bool { return f.CheckName == "retention" })
		if found != want {
			t.Errorf("with a retention of %s: found %t", retention, found)
		}
	}
}

// If the schema's owner lacks the privilege to inspect other sessions, diagnose reports that, with a remedy that grants the privilege.
func TestDiagnose_OrdinaryOwner(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	e := ownedByRole(t)
	found := problems(t, e.pool, gen.DiagnoseParams{})
	if len(found) != 1 || found[0].CheckName != "statistics" || found[0].Severity != gen.SeverityUnknown {
		t.Fatalf("found %s, want a word on the statistics", show(found))
	}
	applyRemedy(t, e.session(t, readCommitted), *found[0].Remedy)
	if found = problems(t, e.pool, gen.DiagnoseParams{}); len(found) > 0 {
		t.Errorf("still found %s", show(found))
	}
}

// R1: a role with access to one namespace learns nothing about the others or the server.
func TestR1_DiagnoseOneNamespace(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	other := e.newNamespace()
	other.create(t, other.active("k"))
	exec(t, e.pool, "update pgqueue.task set run_after = pgqueue._add_delay(run_after, '-1 hour')")
	name := e.role(t, "bound")
	e.grant(t, gen.RoleKindReader, name, e.ns)
	conn := e.as(t, name)
	if found := problems(t, conn, gen.DiagnoseParams{Namespace: &e.ns}); len(found) > 0 {
		t.Errorf("found %s", show(found))
	}
	_, err := gen.Diagnose(t.Context(), conn, gen.DiagnoseParams{})
	if failed := wantError(t, err, "42501"); !strings.HasSuffix(failed.Message, "may not call pgqueue.diagnose in all namespaces") {
		t.Errorf("the error is %q", failed.Message)
	}
}
