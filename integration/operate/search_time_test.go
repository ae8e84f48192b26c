package operate_test

import (
	"net/http"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestQ3_TimeLimits(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it replaces the clock on one node")
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	rare := delayedTasks(t, e, 1)[0]
	Exec(t, e.Pool, `select count(*) from pgqueue.enqueue_arrays(array_fill('common'::text, '{2000}'), namespace => $1)`, e.NS)
	// A search reads the clock after every 250 tasks, so it seems to need about 40 seconds.
	Exec(t, e.Pool, `create sequence public.tick;
		create or replace function pgqueue._now() returns timestamptz language sql volatile as $$
			select clock_timestamp() + nextval('public.tick') * interval '5 seconds' $$`)

	conn := e.Session(t, ReadCommitted)
	for timeout, want := range map[string]string{"0": "1 found, ended", "10min": "1 found, ended", "30s": "0 found, cursor"} {
		Exec(t, conn, "select set_config('statement_timeout', $1::text, false)", timeout)
		if got := Value[string](t, conn, `select cardinality(task_ids) || ' found, ' || case when next_id is null then 'ended' else 'cursor' end
			from pgqueue.find_tasks(task_name => 't', namespace => $1)`, e.NS); got != want {
			t.Errorf("with a statement_timeout of %s: %s, want %s", timeout, got, want)
		}
	}

	client, filter := e.Client(t), pgqueue.TaskFilter{TaskName: "t"}
	if page, err := client.FindTasks(t.Context(), filter, 10, nil); err != nil || len(page.TaskIDs) != 1 {
		t.Errorf("FindTasks returns %+v, %v", page, err)
	}
	pages := 0
	if ids, err := bulk.Find(t.Context(), client, filter, 0, func(bulk.Page) { pages++ }); err != nil || len(ids) != 1 || pages < 5 {
		t.Errorf("a bulk action finds %v and reports its progress %d times: %v", ids, pages, err)
	}
	if page := e.UI(t, pgqueueui.Options{}).Get(t, "/tasks?name=t", http.StatusOK, "before="); strings.Contains(page, rare.String()) {
		t.Error("the web UI's first page waits for the whole search")
	}
}
