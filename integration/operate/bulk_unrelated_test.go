package operate_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// drawTask returns an item of enqueue_many with random features. The item has this number in its batch, counted from 1.
func drawTask(random *rand.Rand, number int) map[string]any {
	item := map[string]any{
		"task_name": []string{"send", "send", "send", "order"}[random.IntN(4)], "payload": random.Int32(), "max_attempts": 1 + random.IntN(5)/4,
	}
	if random.IntN(3) > 0 {
		item["active_key"] = fmt.Sprint("k", random.IntN(30))
		if random.IntN(5) == 0 {
			item["on_duplicate"] = "LATEST"
		}
	}
	switch random.IntN(12) {
	case 0:
		item["sequence_key"] = fmt.Sprint("s", random.IntN(3))
	case 1:
		item["resource_keys"] = []string{"printer"}
	case 2:
		item["fairness_key"] = "tenant"
	case 3:
		item["expires_after"] = "90 seconds"
	case 4:
		item["queue"] = "other"
	case 5, 6:
		if number > 1 {
			return map[string]any{"task_name": "send", "after": []int{1 + random.IntN(number-1)}}
		}
	}
	return item
}

// drawHistory fills the namespace with tasks in all states, some of them archived.
func (q repairEnv) drawHistory(t *testing.T, random *rand.Rand) {
	t.Helper()
	q.DeclareRefund(t, true)
	q.Limit(t, gen.DeclareScopeParams{Key: "printer", Capacity: new(1)})
	const rounds = 4
	for round := range rounds {
		items := make([]map[string]any, 25)
		for i := range items {
			items[i] = drawTask(random, i+1)
		}
		ids := q.Items(t, items)
		claimed := q.ClaimMany(t, q.Pool, q.Lease(t, 30*time.Second), 10+random.IntN(10), "default", "other")
		for _, task := range claimed {
			switch random.IntN(6) {
			case 0:
				q.Complete(t, q.Pool, task)
			case 1: // it is lost, or still runs at the end
			default:
				q.Call(t, "fail", task, "'boom'")
			}
		}
		q.run(t, q.Pool, "select pgqueue.discard_many($2, namespace => $1)", uuid.UUIDs(ids[len(ids)-2:]).Strings())
		if round < rounds-1 {
			q.Clock.Forward(t, time.Minute)
			q.Reap(t, q.Pool)
		}
		if round == 1 {
			q.ArchiveAll(t)
		}
	}
}

// tablesAfter returns the namespace's rows after a change, which it rolls back. It archives first, because only then are all outcomes in
// the statistics. IDs that the change has generated are masked.
func (q repairEnv) tablesAfter(t *testing.T, level string, known []uuid.UUID, change func(gen.DB)) string {
	t.Helper()
	tx := q.OpenTransaction(t, level)
	defer Exec(t, tx, "rollback")
	change(tx)
	for more := true; more; {
		more = Value[bool](t, tx, "select pgqueue._archive_step($1::text, 'infinity', 5000)", q.NS)
	}
	var rows []string
	for _, table := range Value[[]string](t, tx, `select array_agg(attrelid::regclass::text) from pg_attribute join pg_class c on c.oid = attrelid
		where relnamespace = 'pgqueue'::regnamespace and relkind = 'r' and attname = 'namespace' and relname !~ '^chore|_\d+$'`) {
		rows = append(rows, Value[[]string](t, tx,
			"select coalesce(array_agg($2::text || to_jsonb(r)::text), '{}') from "+table+" r where namespace = $1::text", q.NS, table)...)
	}
	anyID := regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}`)
	for i, row := range rows {
		rows[i] = anyID.ReplaceAllStringFunc(row, func(id string) string {
			if slices.Contains(known, uuid.MustParse(id)) {
				return id
			}
			return "ID"
		})
	}
	slices.Sort(rows)
	return strings.Join(rows, "\n")
}

// A set-based call changes exactly the tasks that its description names, and leaves every table as single calls for those tasks do.
func TestQ38_SetBasedCallsEqualSingleCalls(t *testing.T) {
	t.Parallel()
	const (
		ending  = `sequence_key is null and id <> all (AWAITED) and (waits_for is null or waits_for like 'key %' and not claimable)`
		retried = `sequence_key is null and waits_for is null and id <> all (AWAITED || LINKED) and id = any (RETRYABLE)`
		// Of the tasks with a free key, the first in the array gets it.
		firstOfKey = `id in (select distinct on (coalesce(lock_key, id)) id from pgqueue.task where namespace = $1 and ` + retried + `
			and (lock_key in (select key from pgqueue.unique_lock where namespace = $1)) is not true order by coalesce(lock_key, id), array_position($2, id))`
	)
	calls := []struct{ many, single, want string }{
		{"discard_many($2, true, $1, '{READY}')", "cancel($2, $1)", "status = 'READY' and " + ending},
		{"discard_many($2, false, $1, '{READY,FAILED,LOST}')", "discard($2, $1)", "status in ('READY', 'FAILED', 'LOST') and " + ending},
		{"discard_many($2, false, $1, '{FAILED}')", "discard($2, $1)", "status = 'FAILED' and " + ending},
		{"retry_many($2, false, $1)", "retry($2, $1)", firstOfKey},
		{"retry_many($2, null, $1)", "retry($2, $1)", firstOfKey + " and id = any (NEEDED)"},
	}
	cases := map[string]func(*testing.T, repairEnv){}
	for seed := range slow.Size(2, 12) {
		cases[fmt.Sprint(seed)] = func(t *testing.T, q repairEnv) {
			random := slow.Rand(t, seed)
			q.drawHistory(t, random)
			ids := Value[[]uuid.UUID](t, q.Pool, "select array_agg(id order by created_at, payload, id) from pgqueue.task where namespace = $1::text", q.NS)
			random.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
			selected, level := uuid.UUIDs(ids[len(ids)/10:]).Strings(), []string{ReadCommitted, RepeatableRead}[seed%2]
			list := func(query string) string { // Citus cannot call these functions in a query on a table
				return Value[string](t, q.Pool, "select format('%L::uuid[]', array("+query+"))", q.NS, selected)
			}
			sets := strings.NewReplacer(
				"AWAITED", list("select awaited_id from pgqueue.list_waits($2, true, namespace => $1) where kind <> 'failure'"),
				"LINKED", list("select task_id from pgqueue.list_waits($2, namespace => $1) union select task_id from pgqueue.list_failure_links($2, $1)"),
				"RETRYABLE", list("select pgqueue.list_retryable($2, $1, false)"), "NEEDED", list("select pgqueue.list_retryable($2, $1)"))
			for _, call := range calls {
				want := Value[[]uuid.UUID](t, q.Pool,
					"select array(select id from pgqueue.task where namespace = $1::text and id = any ($2::uuid[]) and "+sets.Replace(call.want)+" order by id)",
					q.NS, selected)
				together := q.tablesAfter(t, level, ids, func(tx gen.DB) {
					if got := Value[[]uuid.UUID](t, tx, "select array(select pgqueue."+call.many+")", q.NS, selected); !slices.Equal(got, want) || len(got) == 0 {
						t.Fatalf("%s has changed %v, want %v", call.many, got, want)
					}
				})
				singly := q.tablesAfter(t, level, ids, func(tx gen.DB) {
					for _, id := range want {
						q.run(t, tx, "select pgqueue."+call.single, id)
					}
				})
				if together != singly {
					t.Errorf("%s differs from single calls:\n%s", call.many, Difference(together, singly))
				}
			}
		}
	}
	repairCases(t, cases)
}

// failedWithKeys returns n FAILED tasks with the keys k0, k1 and so on.
func (q repairEnv) failedWithKeys(t *testing.T, n int) (ids []uuid.UUID) {
	t.Helper()
	for i := range n {
		ids = append(ids, q.failedWith(t, fmt.Sprintf(`"max_attempts": 1, "active_key": "k%d"`, i)))
	}
	return ids
}

// applyPast applies an action, and ends the open transaction of blocker when all tasks but one have their results. It returns the last.
func (q repairEnv) applyPast(t *testing.T, blocker gen.DB, action bulk.Action, ids []uuid.UUID) (last bulk.Result) {
	t.Helper()
	plan, err := bulk.Prepare(t.Context(), q.c, action, ids)
	NoError(t, err)
	results := 0
	NoError(t, ErrorOf(plan.Apply(t.Context(), bulk.Options{OnResult: func(r bulk.Result) error {
		if last, results = r, results+1; results < len(ids) && r.Outcome != bulk.Changed {
			t.Errorf("an unlocked task has the result %+v", r)
		} else if results == len(ids)-1 {
			Exec(t, blocker, "commit")
		}
		return nil
	}})))
	return last
}

func TestQ38_SetBasedActions(t *testing.T) {
	t.Parallel()
	retry := bulk.Retry(pgqueue.RetryOptions{})
	retry.SkipDuplicates = true
	edit := bulk.Edit(pgqueue.PayloadEdit{Payload: []byte("7")}, true)
	edit.SkipDuplicates = true
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"a locked task holds up no other": func(t *testing.T, q repairEnv) {
			ids := q.failedWithKeys(t, 4)
			for _, action := range []bulk.Action{retry, bulk.Cancel(false), retry, bulk.Discard()} {
				blocker := q.open(t)
				q.run(t, blocker, "select from pgqueue.task where namespace = $1::text and id = $2 for update", ids[0])
				if last := q.applyPast(t, blocker, action, ids); last.ID != ids[0] || last.Outcome != bulk.Changed {
					t.Errorf("the last result is %+v", last)
				}
			}
		},
		"an open enqueue holds up no other key": func(t *testing.T, q repairEnv) {
			ids, producer := q.failedWithKeys(t, 4), q.open(t)
			q.run(t, producer, "select pgqueue.enqueue('send', active_key => 'k1', namespace => $1)")
			if last := q.applyPast(t, producer, retry, ids); last.ID != ids[1] || last.Reason != "a pending task holds its active key" {
				t.Errorf("the last result is %+v", last)
			}
		},
		"a newer request has finished since the preview": func(t *testing.T, q repairEnv) {
			for i, action := range []bulk.Action{retry, retry, edit} {
				key := fmt.Sprintf(`"max_attempts": 1, "active_key": "k%d"`, i)
				id := q.failedWith(t, key+[]string{"", `, "sequence_key": "s"`, ""}[i])
				plan, err := bulk.Prepare(t.Context(), q.c, action, []uuid.UUID{id})
				NoError(t, err)
				q.Clock.Forward(t, time.Second)
				q.Settle(t, q.One(t, key), pgqueue.Successful)
				if totals, err := plan.Apply(t.Context(), bulk.Options{}); err != nil || totals != (bulk.Totals{Skipped: 1}) {
					t.Errorf("action %d has the totals %+v, %v", i, totals, err)
				}
				q.WantStatus(t, id, pgqueue.Failed)
			}
		},
		"unrelated tasks share a transaction": func(t *testing.T, q repairEnv) {
			ids := q.failedWithKeys(t, 4)
			for _, action := range []bulk.Action{retry, bulk.Cancel(false), retry, bulk.Discard()} {
				plan, err := bulk.Prepare(t.Context(), q.c, action, ids)
				NoError(t, err)
				q.Clock.Run(t)
				NoError(t, ErrorOf(plan.Apply(t.Context(), bulk.Options{})))
			}
			if calls := Value[int](t, q.Pool, "select count(distinct acted_at) from pgqueue.audit_task where namespace = $1::text", q.NS); calls != 4 {
				t.Errorf("four actions made %d calls", calls)
			}
		},
		"bad arguments": func(t *testing.T, q repairEnv) {
			for _, arguments := range []string{"false, null, '{RUNNING}'", "true, null, '{FAILED}'", "false, null, array[null]"} {
				WantError(t, ErrorOf(q.Pool.Exec(t.Context(), "select pgqueue.discard_many('{}', "+arguments+")")), "22023")
			}
			WantInOutput(t, fmt.Sprint(ErrorOf(bulk.Prepare(t.Context(), q.c, retry, make([]uuid.UUID, bulk.MaxTasks+1)))), "more than 500000 tasks")
		},
	})
}

// A role that may call only the functions for single tasks can use the commands, and a limit above the maximum is only an upper bound.
func TestQ38_CommandsWithManualGrantsAndHighLimit(t *testing.T) {
	t.Parallel()
	owner, e := NewCLIEnv(t, CLIBinary(t))
	support, role := cliAsRole(t, e, gen.RoleKindReader)
	Exec(t, e.Pool, "grant execute on function pgqueue.retry, pgqueue.cancel to "+Quoted(role))
	Exec(t, e.Pool, "select pgqueue.enqueue('send') from generate_series(1, 2)")
	WantInOutput(t, owner.Run(t, "", "discard", "--all", "--yes", "--limit", fmt.Sprint(2*bulk.MaxTasks)), "2 DISCARDED")
	WantInOutput(t, support.Run(t, "", "retry", "--status", "DISCARDED", "--yes"), "2 RETRIED")
	support.Fails(t, 1, "", "permission denied for function discard\n", "discard", "--all", "--yes")
	WantInOutput(t, support.Run(t, "", "cancel", "--all", "--yes"), "2 DISCARDED")
}
