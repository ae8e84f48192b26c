package operate_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var firstIncident = flag.Int("first-incident", 1, "the first seed of TestRepairModel")

// Q50: TestRepairModel plays one incident for each seed: it enqueues random workflows, runs them with an unreliable worker, and applies random
// repairs. Then the worker recovers, and the remedies that diagnose prints must bring every task to an end.
//
// The files repair_model_*_test.go have the producer, the worker, the operator and the checks. A seed fixes all their choices, but not the
// order of IDs within a batch, so repeat a failure with -count. Pass -long N for N times as many seeds.
func TestRepairModel(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for i := range 30 * *Long {
		seed := *firstIncident + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newIncident(t, uint64(seed))
			m.enqueueWorkflow()
			for range 1 + m.random.IntN(6) {
				if m.chance(50) {
					m.enqueueWorkflow()
				}
				for range m.random.IntN(5) {
					m.work()
				}
				if m.chance(30) {
					m.passTime(time.Hour)
					m.RunSchedules(t, m.Pool)
				}
				m.repair()
				m.checkRecords()
			}
			m.recover()
			m.checkRecords()
		})
	}
}

// incident is the state of one seed of TestRepairModel.
type incident struct {
	*Env

	t      *testing.T
	random *rand.Rand
	client *pgqueue.Client
	clock  Clock
	now    time.Time
	lease  uuid.UUID
	events []string

	// features are the features that this incident uses. With only some of them, their combinations are frequent.
	features map[string]bool
	// failureRate is the percentage of attempts that fail.
	failureRate int
	// healthy is true once handlers no longer fail.
	healthy bool
	// forcing is true during a forced cancel, which records an error for each running task.
	forcing bool
	jobs    []*incidentJob
	// tasks is in order of appearance.
	tasks []*incidentTask
	byID  map[uuid.UUID]*incidentTask
	// unsuccessful counts how often a pending task has ended without success.
	unsuccessful int
}

func newIncident(t *testing.T, seed uint64) *incident {
	t.Helper()
	e, clock := NewClockEnv(t)
	m := &incident{
		Env: e, t: t, random: slow.Rand(t, int(seed)), client: e.Client(t), clock: clock, now: Noon,
		features: map[string]bool{}, byID: map[uuid.UUID]*incidentTask{},
	}
	m.failureRate = oneOf(m, 10, 40, 90)
	m.advance(0)
	m.declare()
	m.openLease()
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the incident:\n%s", strings.Join(m.events, "\n"))
		}
	})
	return m
}

func (m *incident) chance(percent int) bool { return m.random.IntN(100) < percent }

func oneOf[T any](m *incident, values ...T) T { return values[m.random.IntN(len(values))] }

func (m *incident) log(format string, args ...any) {
	m.events = append(m.events, fmt.Sprintf(format, args...))
}

// exec runs a statement, in which $1 is the namespace.
func (m *incident) exec(statement string, args ...any) {
	m.t.Helper()
	Exec(m.t, m.Pool, statement, append([]any{m.NS}, args...)...)
}

func (m *incident) advance(by time.Duration) {
	m.now = m.now.Add(by)
	m.clock.Stop(m.t, m.now)
}

// passTime lets delays, sleeps and backoffs end, and runs maintenance.
func (m *incident) passTime(by time.Duration) {
	m.log("%s pass", by)
	m.advance(by)
	m.exec("select pgqueue.renew_lease($2, namespace => $1)", m.lease)
	m.exec("select pgqueue.maintain(namespace => $1)")
	m.observe()
}

// recover runs a healthy worker, and follows a remedy whenever tasks are left that cannot start.
func (m *incident) recover() {
	m.log("the worker recovers")
	m.healthy = true
	for range 100 {
		if m.work() {
			continue
		}
		left := m.where((*incidentTask).unresolved)
		if len(left) == 0 {
			return
		}
		pause := time.Hour
		for _, task := range left {
			if task.pending() && strings.HasSuffix(task.WaitsFor, " open") {
				pause = 24 * time.Hour // diagnose reports an open group after a day
			}
			if task.pending() && task.job.awaitsSignal {
				m.exec("select pgqueue.send_signal('paid', task_id => $2, namespace => $1)", task.ID)
			}
		}
		m.passTime(pause)
		if !m.work() && len(m.where((*incidentTask).unresolved)) == len(left) {
			m.followRemedy(left)
		}
	}
	m.t.Fatalf("remedy: the remedies never finish %v", m.where((*incidentTask).unresolved))
}

// followRemedy checks that diagnose explains why the tasks are left, and that every statement that it prints succeeds. It commits one.
func (m *incident) followRemedy(left []*incidentTask) {
	var statements []string
	explained := false
	for _, f := range Problems(m.t, m.Pool, gen.DiagnoseParams{Namespace: &m.NS}) {
		m.log("diagnose: %s", f.Description)
		if (f.CheckName == "stuck_tasks" || f.CheckName == "sequences") && f.Severity == gen.SeverityCritical {
			m.t.Fatalf("progress: %s", f.Description)
		}
		blocks := slices.Contains([]string{"sequences", "stuck_tasks", "paused_queues", "groups"}, f.CheckName)
		explained = explained || blocks
		for _, command := range RemedyCommand.FindAllStringSubmatch(*f.Remedy, -1) {
			if err := tryAndRollBack(m.t, m.Env, command[1]); err != nil {
				m.t.Fatalf("remedy: %v: %s", err, command[1])
			}
			if blocks || strings.Contains(command[1], "pgqueue.retry") {
				statements = append(statements, command[1])
			}
		}
	}
	if !explained {
		m.t.Fatalf("progress: diagnose does not say why %v cannot finish", left)
	}
	statement := oneOf(m, statements...)
	m.log("remedy: %s", statement)
	Exec(m.t, m.Pool, statement)
	m.observe()
	if strings.Contains(statement, "discard(") && strings.Contains(statement, "retry(") {
		m.unsuccessful++ // observe cannot see a discard that the same statement undoes
	}
	for _, task := range m.where(func(task *incidentTask) bool { return strings.Contains(statement, "retry('"+task.ID.String()) }) {
		task.retriedWith(pgqueue.RetryOptions{
			IgnoreMembers: strings.Contains(statement, "ignore_members"), IgnoreExpiry: strings.Contains(statement, "ignore_expiry"),
			StartOver: strings.Contains(statement, "start_over"),
		})
		if strings.HasPrefix(task.WaitsFor, "member") {
			m.t.Fatalf("remedy: %v was retried, but waits for a failed member", task)
		}
	}
}

func tryAndRollBack(t *testing.T, e *Env, statement string) error {
	t.Helper()
	tx, err := e.Pool.Begin(t.Context())
	NoError(t, err)
	_, err = tx.Exec(t.Context(), statement)
	NoError(t, tx.Rollback(t.Context()))
	return err
}
