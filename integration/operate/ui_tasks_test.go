package operate_test

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

var (
	listedTask    = regexp.MustCompile(`href="tasks/([^"]*)"`)
	laterPageLink = regexp.MustCompile(`href="(tasks\?after=[^"]*)"`)
)

// duePage returns the tasks on a page in due order, and the path of the next page, if any.
func duePage(t *testing.T, site UIEnv, path string) (ids []string, next string) {
	t.Helper()
	body := site.Get(t, path, http.StatusOK)
	for _, found := range listedTask.FindAllStringSubmatch(body, -1) {
		ids = append(ids, found[1])
	}
	if link := laterPageLink.FindStringSubmatch(body); link != nil {
		next = "/" + html.UnescapeString(link[1])
	}
	return ids, next
}

// fillBacklog adds n tasks across queues, priorities and fairness keys. About half are due, and many share a due time.
func fillBacklog(t *testing.T, e *Env, n, keys int) {
	t.Helper()
	Exec(t, e.Pool, `insert into pgqueue.task_live (namespace, id, name, queue, priority, max_attempts, status, claimable, payload,
			created_at, run_after, fairness_key, lane)
		select $1, pgqueue._new_id(now), case when i % 301 = 0 then 'rare' else 'send' end, 'q' || i % 2, i % 3, 1, 'READY', true, 'null',
			now, due, key, pgqueue._lane(key, due <= now)
		from pgqueue._now() now, generate_series(1, $2::integer) i,
			lateral (select now + hashint4(i) % 20 * interval '1:00:00.000001', 't:' || nullif(i % $3, 0)) v (due, key)`, e.NS, n, keys)
}

func TestQ54_DueOrder(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := NewClockEnv(t)
	fillBacklog(t, e, 610, 5)
	clock.Forward(t, 10*time.Hour)
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	want := func(condition string) []string {
		return Value[[]string](t, e.Pool, `select array_agg(id::text order by run_after, id) from pgqueue.task
			where namespace = $1 and status = 'READY' and `+condition, e.NS)
	}
	now := Value[string](t, e.Pool, "select quote_literal(pgqueue._now())") // the nodes of Citus cannot read the test clock
	for filter, condition := range map[string]string{
		"": "true", "status=SCHEDULED": "run_after > " + now, "status=DUE": "run_after <= " + now,
		"name=rare": "name = 'rare'", "fairness=t:1": "fairness_key = 't:1'",
		"queue=q1&fairness=t:*": "queue = 'q1' and fairness_key is not null", "queue=none": "false",
	} {
		var got, page []string
		all := want(condition)
		for path := "/tasks?order=due&" + filter; path != "" && len(got) <= len(all); got = append(got, page...) {
			page, path = duePage(t, site, path)
		}
		if !slices.Equal(got, all) {
			t.Errorf("%q lists %d tasks, want %d in due order", filter, len(got), len(all))
		}
	}

	first, next := duePage(t, site, "/tasks?order=due")
	Exec(t, e.Pool, "select pgqueue.discard(id::uuid, namespace => $1) from unnest($2::text[]) id", e.NS, first)
	if second, _ := duePage(t, site, next); !slices.Equal(second, want("true")[:50]) {
		t.Error("the second page has changed with the end of the first page's tasks")
	}
	site.Get(t, next, http.StatusOK, "including blocked ones", `"sweeps?do=discard&amp;status=READY"`, `"export?status=READY"`)
	site.Get(t, "/tasks?order=due&status=DISCARDED", http.StatusOK, "Showing the newest first", first[0])
	site.Get(t, "/tasks?order=due&after=1", http.StatusBadRequest, "is not a position")
}

func TestQ54_TooManyFairnessKeys(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	e := NewEnv(t)
	fillBacklog(t, e, 21000, 21000)
	site := e.UI(t, pgqueueui.Options{})
	site.Get(t, "/tasks?order=due", http.StatusOK, "Showing the newest first. There are too many", "Load older tasks")
	for _, filter := range []string{"status=SCHEDULED", "queue=q1", "fairness=t:1"} {
		site.Get(t, "/tasks?order=due&"+filter, http.StatusOK, "Load later tasks")
	}
}

func TestQ55_CountsPerState(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	fillBacklog(t, e, 60, 5)
	lease := e.Lease(t, time.Hour)
	Exec(t, e.Pool, "select pgqueue.enqueue('event', queue => 'q1', priority => 9, sequence_key => 's', namespace => $1) from generate_series(1, 3)", e.NS)
	for i, outcome := range []string{
		"fail(id, 1, 'x', discard => true", "complete(id, 1", "fail(id, 1, 'x', retry_after => '1 hour'", "complete(id, 1",
		"set_progress(id, 1, '1'",
	} {
		Exec(t, e.Pool, "select pgqueue."+outcome+", namespace => $1) from pgqueue.claim($2, '{q1}', 2, namespace => $1)", e.NS, lease)
		if i == 1 {
			Exec(t, e.Pool, "select pgqueue.archive_step($1), pgqueue.enqueue('send', queue => 'q1', priority => 9, namespace => $1)", e.NS)
		}
	}
	site := e.UI(t, pgqueueui.Options{})
	for _, filter := range [][2]string{{"", ""}, {"send", ""}, {"", "q0"}, {"event", "q1"}} {
		var counts []string
		for _, state := range states.All {
			counts = append(counts, fmt.Sprintf(`"count-%s">%d<`, state, Value[int](t, e.Pool, `select cardinality(task_ids)
				from pgqueue.find_tasks(array[$1], nullif($2, ''), nullif($3, ''), max_tasks => 100, namespace => $4)`,
				string(state), filter[0], filter[1], e.NS)))
		}
		site.Get(t, "/tasks?status=HALTING&name="+filter[0]+"&queue="+filter[1], http.StatusOK, counts...)
	}
	if page := site.Get(t, "/tasks?sequence=s", http.StatusOK, `value="HALTING"`); strings.Contains(page, `"count-`) {
		t.Error("the page has counts that ignore its filter")
	}

	if page := site.Get(t, "/tasks?queue=q0", http.StatusOK); strings.Contains(page, "HALTING") {
		t.Error("the page offers HALTING, which has no tasks")
	}

	// A small backlog is counted in full, also by type.
	fillBacklog(t, e, 2100, 5)
	ready := Value[int](t, e.Pool, "select count(*) from pgqueue.task where namespace = $1 and name = 'send' and status = 'READY'", e.NS)
	site.Get(t, "/tasks?name=send", http.StatusOK, fmt.Sprintf(`"count-READY">2,%d<`, ready-2000))

	// A large one caps only its own states. Only the overview counts it in full.
	e.EnqueueItems(t, "["+strings.Repeat(`,{"task_name": "send"}`, 8000)[1:]+"]")
	page := site.Get(t, "/tasks", http.StatusOK, `"count-RUNNING">2<`, `"count-BLOCKED">2<`)
	if !regexp.MustCompile(`"count-READY" title="at least this many">2,\d+\+<`).MatchString(html.UnescapeString(page)) || strings.Contains(page, "at the last count") {
		t.Errorf("the backlog is not shown as capped:\n%s", page)
	}
	site.GetWhenLoaded(t, "/")
	site.Get(t, "/tasks", http.StatusOK, "10,164 at the last count")
}

// A count that is not capped reads nothing of another queue's backlog.
func TestQ55_CountOfQuietQueue(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it counts the entries that the coordinator reads")
	e := NewEnv(t, pgtest.Alone())
	fillBacklog(t, e, 500, 5)
	conn := e.Session(t, ReadCommitted)
	Exec(t, conn, "select pgqueue.enqueue('send', queue => 'quiet', namespace => $1)", e.NS)
	read := EntriesRead(t, conn, "task_claim_idx task_pkey", func() {
		Exec(t, conn, "select * from pgqueue.count_states(queue => 'quiet', namespace => $1)", e.NS)
	})
	if read == 0 || read > 20 {
		t.Errorf("counting one task reads %d entries", read)
	}
}

// The calls of the task list read as many index entries in a large backlog as in a smaller one.
func TestQ55_BoundedReads(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it counts the entries that the coordinator reads")
	e := NewEnv(t, pgtest.Alone())
	conn := e.Session(t, ReadCommitted)
	small := map[string]int64{}
	for _, added := range []int{10_500, slow.Size(4500, 40000)} {
		fillBacklog(t, e, added, 5)
		for _, call := range []string{"count_states(", "list_upcoming(", "list_upcoming(future_only => true, ", "find_tasks("} {
			statement := fmt.Sprintf("select * from pgqueue.%snamespace => '%s')", call, e.NS)
			read := EntriesRead(t, conn, "task_claim_idx task_pkey", func() { Exec(t, conn, statement) })
			if before, measured := small[call]; read == 0 || measured && read > before+10 {
				t.Errorf("%s reads %d entries, and %d in a smaller backlog", statement, read, before)
			}
			small[call] = read
		}
	}
}

func TestUI_ActionsThatChangeNothing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	id := e.Create(t, e.Active("k"))
	e.Claim(t, e.Pool, e.Lease(t, time.Minute), id)
	Exec(t, e.Pool, "select pgqueue.await_signal($1, 1, 'paid', '1 hour', namespace => $2)", id, e.NS)
	Exec(t, e.Pool, "select pgqueue.snooze($1, 1, '1 hour', namespace => $2)", id, e.NS)
	site.Get(t, site.PostAction(t, "run", id, nil).RedirectPath(t), http.StatusOK, "had no effect", "Waits for signal")

	for _, function := range []string{"run_now", "retry", "discard_many"} {
		Exec(t, e.Pool, "alter function pgqueue."+function+" rename to gone_"+function)
	}
	for _, do := range []string{"run", "retry", "discard", "cancel"} {
		if got := site.PostAction(t, do, id, nil); got.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("%s with a database error: %s, want 503\n%s", do, got.Status, got.Text)
		}
	}
}
