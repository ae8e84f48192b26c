package operate_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// storedTask is what the database says about a task.
type storedTask struct {
	ID, SupersededBy            uuid.UUID
	Name, SequenceKey, WaitsFor string
	Status                      pgqueue.TaskStatus
	Job, LeaseNumber, Errors    int
	Position                    int // 0 outside a sequence
	ExpiresAt                   time.Time
	Suspended, Halts            bool
}

func (s storedTask) running() bool { return s.Status == pgqueue.Running }
func (s storedTask) pending() bool { return s.Status == pgqueue.Ready || s.running() }

// unresolved reports whether a worker or an operator still has to deal with the task. Such a task has a position in its sequence.
func (s storedTask) unresolved() bool { return s.pending() || s.Halts }

// blocked reports whether the task is suspended or waits for other tasks. Limits and pauses do not count, as only a claim applies them.
func (s storedTask) blocked() bool {
	kind, _, _ := strings.Cut(s.WaitsFor, " ")
	return s.Status == pgqueue.Ready && (s.Suspended || slices.Contains([]string{"task", "group", "member", "sequence"}, kind))
}

// incidentTask adds what the test knows about a task from its own calls.
type incidentTask struct {
	storedTask

	job *incidentJob
	// behind lists the tasks of its sequence that it must not overtake.
	behind            []*incidentTask
	members, children []*incidentTask
	needsSuccess      bool
	// successors are the copies and LATEST followers that have taken over its work.
	successors                []*incidentTask
	expiry                    time.Time
	stepSaved                 bool
	starts, errors, successes int
	copies                    int
}

func (task *incidentTask) String() string {
	return fmt.Sprintf("%s#%d/%s", task.Name, task.Job, task.ID.String()[32:])
}

func (task *incidentTask) retriedWith(options pgqueue.RetryOptions) {
	if options.IgnoreMembers {
		task.members = nil
	}
	if options.IgnoreExpiry {
		task.expiry = time.Time{}
	}
	if options.StartOver {
		task.stepSaved, task.children = false, nil
	}
}

// succeeded reports whether the task's work is done.
func (task *incidentTask) succeeded() bool {
	return task.successes > 0 || slices.ContainsFunc(task.successors, (*incidentTask).succeeded)
}

func (m *incident) where(matches func(*incidentTask) bool) []*incidentTask {
	return slices.DeleteFunc(slices.Clone(m.tasks), func(task *incidentTask) bool { return !matches(task) })
}

// observedChange is a task and its previous state, which is empty for a new task.
type observedChange struct {
	task   *incidentTask
	before storedTask
}

// observe reads all tasks, and returns those that have changed since the last call.
func (m *incident) observe() (changes []observedChange) {
	rows, err := m.Pool.Query(m.t.Context(), `
		select t.id, coalesce(t.superseded_by, t.id), t.name, coalesce(t.sequence_key, ''), coalesce(t.waits_for, ''), t.status::text,
			(t.payload ->> 'job')::integer as job, t.lease_number,
			(select count(*) from pgqueue.attempt a where a.namespace = $1 and a.task_id = t.id),
			coalesce((select e.number + 1 from pgqueue.sequence_entry e where e.namespace = $1 and e.task_id = t.id), 0), coalesce(t.expires_at, 'epoch'),
			(t.suspended_in = t.lease_number and t.run_after > $2) is true,
			exists (select from pgqueue.sequence_entry e where e.namespace = $1 and e.task_id = t.id and e.halts)
		from pgqueue.task t where t.namespace = $1 order by job, t.name, t.id`, m.NS, m.now)
	NoError(m.t, err)
	stored, err := pgx.CollectRows(rows, pgx.RowToStructByPos[storedTask])
	NoError(m.t, err)
	var rejoined []*incidentTask
	for _, now := range stored {
		task := m.byID[now.ID]
		if task == nil {
			task = &incidentTask{}
			m.byID[now.ID], m.tasks = task, append(m.tasks, task)
		} else if now.unresolved() && !task.unresolved() {
			rejoined = append(rejoined, task)
		}
		if task.storedTask == now {
			continue
		}
		if m.forcing && task.running() && !now.pending() {
			task.errors++
		}
		if (task.pending() || task.Status == "") && !now.pending() && now.Status != pgqueue.Successful {
			m.unsuccessful++
		}
		changes = append(changes, observedChange{task, task.storedTask})
		if task.storedTask, task.job = now, m.jobs[now.Job]; now.Name == "undo" {
			task.job = &incidentJob{}
		}
		m.log("    %v is %s at %d %s%s%s", task, now.Status, now.Position%1000, now.WaitsFor, map[bool]string{true: " suspended"}[now.Suspended], map[bool]string{true: " halts"}[now.Halts])
	}
	for _, task := range m.tasks {
		if follower := m.byID[task.SupersededBy]; follower != task && !slices.Contains(task.successors, follower) {
			task.successors = append(task.successors, follower)
		}
	}
	m.allowMoves(rejoined)
	return changes
}

// allowMoves forgets the order of tasks that may change places. A task that had left its sequence gets a new position, and those that
// return together keep their order. A task may also move ahead of one that cannot finish without it (Z12).
func (m *incident) allowMoves(rejoined []*incidentTask) {
	for _, task := range m.tasks {
		task.behind = slices.DeleteFunc(task.behind, func(other *incidentTask) bool {
			return slices.Contains(rejoined, task) != slices.Contains(rejoined, other) ||
				task.Position > 0 && task.Position < other.Position && m.needs(other, task)
		})
	}
}

// needs reports whether a task waits for another one, directly or through others, for a better reason than that one's position.
func (m *incident) needs(task, needed *incidentTask) bool {
	reached := []*incidentTask{task}
	for i := 0; i < len(reached); i++ {
		from := reached[i]
		reached = append(reached, m.where(func(to *incidentTask) bool {
			ahead := to != needed && to.SequenceKey == from.SequenceKey && to.Position > 0 && to.Position < from.Position
			awaited := slices.Contains(from.members, to) || slices.Contains(from.children, to) || slices.Contains(from.successors, to)
			return (ahead || awaited) && !slices.Contains(reached, to)
		})...)
	}
	return slices.Contains(reached, needed)
}

func (m *incident) checkStart(task *incidentTask) {
	for _, other := range m.where((*incidentTask).running) {
		if other != task && task.SequenceKey != "" && other.SequenceKey == task.SequenceKey {
			m.t.Fatalf("order: %v runs beside %v", task, other)
		}
	}
	for _, other := range task.behind {
		if other.unresolved() {
			m.t.Fatalf("order: %v has overtaken %v", task, other)
		}
	}
	for _, member := range task.members {
		if task.needsSuccess && !member.succeeded() {
			m.t.Fatalf("dependencies: %v has started without its member %v", task, member)
		}
	}
	if !task.expiry.IsZero() && !m.now.Before(task.expiry) {
		m.t.Fatalf("expiry: %v has started after %s", task, task.expiry)
	}
}

// checkRecords checks the invariants, and compares the history and the statistics with what the worker did.
func (m *incident) checkRecords() {
	if broken := Value[string](m.t, m.Pool, "select coalesce(min(rule || ': ' || details), '') from pgqueue.check_invariants($1)", m.NS); broken != "" {
		m.t.Fatalf("invariants: %s", broken)
	}
	successes, uncounted := 0, map[pgqueue.TaskStatus]int64{}
	for _, task := range m.tasks {
		if task.Errors != task.errors || task.successes > 1 || (task.Status == pgqueue.Successful) != (task.successes == 1) {
			m.t.Fatalf("history: %v is %s with %d errors, but had %d errors and %d successes", task, task.Status, task.Errors, task.errors, task.successes)
		}
		successes += task.successes
		uncounted[task.Status]++
	}
	stats, err := m.client.Stats(m.t.Context())
	NoError(m.t, err)
	for _, q := range stats {
		for status, n := range map[pgqueue.TaskStatus]int64{
			pgqueue.Ready: q.Ready + q.Scheduled, pgqueue.Running: q.Running, pgqueue.Successful: q.Successful,
			pgqueue.Failed: q.Failed, pgqueue.Lost: q.Lost, pgqueue.Discarded: q.Discarded,
		} {
			uncounted[status] -= n
		}
	}
	for status, n := range uncounted {
		if n != 0 {
			m.t.Fatalf("statistics: queue_stats misses %d %s tasks", n, status)
		}
	}
	counted := Value[[]int](m.t, m.Pool, `select array[sum(successful_total), sum(failed_total + lost_total + discarded_total)]::integer[]
		from pgqueue.list_counters($1)`, m.NS)
	if want := []int{successes, m.unsuccessful}; !slices.Equal(counted, want) {
		m.t.Fatalf("statistics: the counters have %v successful and other outcomes, want %v", counted, want)
	}
}
