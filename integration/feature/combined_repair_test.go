package integration_test

import (
	"os"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// The repair scripts of migration 006 fix inconsistent rows that schema version 4 could leave behind. Each case writes such rows directly
// and then runs the scripts.
func TestRepairOfSchema4Rows(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "it updates all namespaces in one statement")
	t.Parallel()
	set := func(t *testing.T, e *env, id uuid.UUID, columns string) {
		t.Helper()
		exec(t, e.pool, "update pgqueue.task set "+columns+" where namespace = $1 and id = $2", e.ns, id)
	}
	repair := func(t *testing.T, e *env) {
		t.Helper()
		exec(t, e.pool, "update pgqueue.group_member set state = default")
		exec(t, e.pool, "update pgqueue.resource_start set last_at = null")
		for _, name := range []string{"groups", "resource_keys"} {
			body, err := os.ReadFile("../sql/after/006_repair_" + name + ".sql")
			if err != nil {
				t.Fatal(err)
			}
			exec(t, e.pool, "create or replace function public.repair(p_position jsonb) returns jsonb language plpgsql as $$"+string(body)+"$$")
			exec(t, e.pool, "do $$ declare p jsonb; begin loop p := public.repair(p); exit when p is null; end loop; end $$")
		}
		checkInvariants(t, e.pool)
	}
	scenarios(t, map[string]func(*testing.T, *env){
		"a settled task in the queue of a key": func(t *testing.T, e *env) {
			set(t, e, e.keyed(t, "k"), "status = 'DISCARDED', claimable = false, finished_at = now(), waits_for = 'key k'")
			repair(t, e)
			if state := e.explainScope(t, "k"); state.Waiting != 0 {
				t.Errorf("%d tasks wait", state.Waiting)
			}
		},
		"a follower without its after": func(t *testing.T, e *env) {
			running := e.wantDue(t, e.create(t, e.active("k")))[0]
			ids := e.enqueueItems(t, `[{"task_name": "extract"}, {`+latestItem+`, "after": [1]}]`)
			set(t, e, ids[1], "also_waits_for = null")
			repair(t, e)
			e.complete(t, e.pool, running)
			e.complete(t, e.pool, e.wantDue(t, ids[0])[0])
			e.wantDue(t, ids[1])
		},
		"an erased start time": func(t *testing.T, e *env) {
			ids := e.enqueueItems(t, `[{"task_name": "export"}, {"task_name": "delete", "delay": "30 days", "after": [1]}]`)
			set(t, e, ids[1], "run_after = now(), lease_number = 1")
			repair(t, e)
			e.complete(t, e.pool, e.wantDue(t, ids[0])[0])
			e.wantDue(t)
		},
		"groups that were never released, or deleted": func(t *testing.T, e *env) {
			ids := e.graph(t, nil, []int{1}, []int{1}, []int{1})
			set(t, e, ids[0], "status = 'SUCCESSFUL', claimable = false, finished_at = now()")
			exec(t, e.pool, "delete from pgqueue.task where id = $1", ids[2])
			set(t, e, ids[3], "status = 'DISCARDED', finished_at = now(), waits_for = 'member "+ids[0].String()+"'")
			repair(t, e)
			e.wake(t)
			e.wantDue(t, ids[1]) // ids[3] must stay DISCARDED, although the task it waited for (ids[0]) has succeeded
		},
		"a start dated in the future": func(t *testing.T, e *env) {
			e.limit(t, gen.DeclareScopeParams{Key: "k", Rate: ptr(1), Per: ptr(time.Minute)})
			e.wantDue(t, e.keyed(t, "k"))
			exec(t, e.pool, "update pgqueue.resource_start set started_at = now() + interval '1 day'")
			repair(t, e)
			if value[bool](t, e.pool, "select opens_at > now() + interval '1 minute' from pgqueue.explain_scope('k', $1)", e.ns) {
				t.Errorf("the key is %s", show(e.explainScope(t, "k")))
			}
		},
	})
}
