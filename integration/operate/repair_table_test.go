package operate_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// copiedState assigns each column of task, and each UUID column of another table, to a row of the table in docs/reference/copies.md. A copy must
// have the original's value in the columns of task whose row says "Kept".
var copiedState = map[string]string{
	"Type, payload, metadata and options":  "name queue priority max_attempts payload metadata policy",
	"Active key":                           "lock_key active_key unique_lock.key unique_lock.task_id unique_lock.beside",
	"LATEST, and the time of the request":  "requested_at",
	"Resource, fairness and sequence keys": "resource_keys fairness_key lane sequence_key",
	"Costs":                                "policy",
	"Window key":                           "unique_window.key unique_window.task_id",
	"Encryption by a codec":                "payload",
	"Start time":                           "run_after scheduled_at",
	"Expiry":                               "expires_at",
	"ID, outcome, attempts, progress and audit entries": `id created_at status attempt lease_number lease_id worker started_at finished_at
		cancel_requested_at result progress has_run crash_limit earlier_failures backoff_until expired attempt.task_id audit_task.task_id
		lease.suspects lease.stuck_task_ids resource_key.holders resource_state.holders resource_charge.task_id`,
	"Steps, signals and children":   "generation signal_generation suspended_in step.task_id step.group_id step_check.task_id signal.task_id signal.generation",
	"Logs of failed attempts":       "attempt_log.task_id",
	"Place in a sequence":           "sequence_number sequence_entry.key sequence_entry.task_id",
	"Wait for a LATEST predecessor": "waits_for",
	"Members of its own group":      "also_waits_for large_group group_member.group_id",
	"Membership in groups":          "grouped kept_for group_member.task_id group_check.task_id",
	"Parent":                        "group_member.parent_id",
	"Its failure task":              "failure_task_id failure_record.failed_task_id failure_record.generation",
	"The failure that it handles":   "failure_record.task_id",
	"Links to copies, successors and a schedule": `superseded_by replaced_by task_copy.original_id task_copy.copy_id schedule.last_task_id
		failed_key.task_id failed_key.key failed_key.newer_id`,
}

// notTaskState lists the columns that are bookkeeping, cursors, or the IDs of something other than a task.
const notTaskState = `namespace claimable counted requeued_at audit_part.id audit_part.key audit_task.part_id chore.expiry_id
	chore.pause_position chore.runner claim_position.writer count_log.id group_check.id lease.id resource_key.first_id
	resource_stall.id resource_state.first_id rotation.limited_task_id sequence_lock.key step_check.id task_copy.generation`

// documentedColumns returns the columns that the rows of the manual's table stand for, and those of task that it says are kept.
func documentedColumns(t *testing.T) (all, kept []string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/copies.md")
	NoError(t, err)
	for _, row := range regexp.MustCompile(`(?m)^\| (.+) \| (Kept|Taken over|Refused|Dropped).* \| (Kept|Dropped)`).FindAllStringSubmatch(string(page), -1) {
		columns := strings.Fields(copiedState[row[1]])
		if len(columns) == 0 {
			t.Errorf("copiedState lacks the row %q", row[1])
		}
		if all = append(all, columns...); row[2] == "Kept" {
			kept = append(kept, slices.DeleteFunc(columns, func(c string) bool { return strings.Contains(c, ".") })...)
		}
	}
	return all, kept
}

// importInto enqueues the export of tasks in another namespace, and returns the last receipt's task.
func (q repairEnv) importInto(t *testing.T, target *Env, ids ...uuid.UUID) uuid.UUID {
	t.Helper()
	tasks, err := q.c.ExportTasks(t.Context(), ids)
	NoError(t, err)
	var id uuid.UUID
	for _, task := range tasks {
		id = Value[uuid.UUID](t, q.Pool, "select task_id from pgqueue.enqueue_many($1::text::jsonb, namespace => $2::text)", "["+string(task.Request)+"]", target.NS)
	}
	return id
}

func TestQ42_TableCoversSchema(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"every column has a row": func(t *testing.T, q repairEnv) {
			listed, _ := documentedColumns(t)
			listed = append(listed, strings.Fields(notTaskState)...)
			columns := strings.Fields(Value[string](t, q.Pool, `select string_agg(concat_ws('.', nullif(c.relname, 'task'), a.attname), ' ')
				from pg_class c join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
				where c.relnamespace = 'pgqueue'::regnamespace and c.relkind in ('r', 'p') and not c.relispartition
					and (c.relname = 'task' or a.atttypid in ('uuid'::regtype, 'uuid[]'::regtype))`))
			for _, column := range slices.Concat(columns, listed) {
				if !slices.Contains(listed, column) {
					t.Errorf("decide what a copy and an export do with %s, in docs/reference/copies.md and copiedState", column)
				} else if !slices.Contains(columns, column) {
					t.Errorf("there is no column %s", column)
				}
			}
		},
		"kept columns have the same values": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"payload": {"a": 1}, "queue": "q", "priority": 3, "max_attempts": 2, "active_key": "k", "metadata": 1, "timeout": "1 hour",
				"resource_keys": ["r"], "resource_costs": {"r": 4}, "fairness_key": "f", "sequence_key": "s", "delay": "1 hour", "expires_at": "2100-01-01T00:00:00Z"`)
			q.Clock.Stop(t, Noon.Add(time.Minute))
			imported, copied := q.importInto(t, q.NewNamespace(), id), q.replace(t, id, "{}")
			_, kept := documentedColumns(t)
			for _, column := range kept {
				query := fmt.Sprintf("select coalesce(%s::text, '') from pgqueue.task where id = $1::uuid", column)
				value := func(id uuid.UUID) string { return Value[string](t, q.Pool, query, id) }
				if column == "requested_at" { // see TestQ52_NewestPayloadWins
					continue
				}
				if want := value(id); want == "" || value(copied) != want || value(imported) != want {
					t.Errorf("%s is %q, in the copy %q, and in the import %q; want one value that is not null", column, want, value(copied), value(imported))
				}
			}
		},
		"an expiry is not renewed": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"expires_after": "1 minute"`)
			later := pgqueue.CopyOptions{Options: []byte(`{"delay": "1 hour"}`)}
			postponed, err := q.c.CopyTask(t.Context(), id, later)
			NoError(t, err)
			q.WantExpiry(t, postponed.TaskID, 61*time.Minute)
			q.Clock.Stop(t, Noon.Add(2*time.Hour))
			q.wantNoCopy(t, id, pgqueue.CopyOptions{}, pgqueue.ErrInvalidState)
			q.wantNoCopy(t, postponed.TaskID, later, pgqueue.ErrInvalidState)
			q.WantExpiry(t, q.importInto(t, q.Env, id), time.Minute)
			q.WantDue(t)
		},
		"a follower runs last": func(t *testing.T, q repairEnv) {
			running := q.WantDue(t, q.Create(t, q.Latest("k", `{"v": 1}`)))[0]
			follower := q.replace(t, q.Create(t, q.Latest("k", `{"v": 2}`)), `{"v": 3}`)
			target := q.NewNamespace()
			WantInOutput(t, Show(target.WantDue(t, q.importInto(t, target, running.ID, follower))[0].Payload), "3")
			q.WantDue(t)
			q.Complete(t, q.Pool, running)
			q.WantDue(t, follower)
		},
	})
}
