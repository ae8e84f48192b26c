package operate_test

import (
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// oneStep is an argument of find_tasks that ends each call after its first step, if the clock runs.
const oneStep = ", time_limit => '1 microsecond'"

// searchPages returns the tasks of all pages of find_tasks(arguments), and calls between with each cursor.
func searchPages(t *testing.T, e *Env, conn *pgx.Conn, arguments string, between func(pgqueue.TaskID)) (all []pgqueue.TaskID) {
	t.Helper()
	var cursor *pgqueue.TaskID
	for {
		var ids []pgqueue.TaskID
		row := conn.QueryRow(t.Context(), "select * from pgqueue.find_tasks("+arguments+", before => $2, namespace => $1)", e.NS, cursor)
		NoError(t, row.Scan(&ids, &cursor))
		if all = append(all, ids...); cursor == nil {
			return all
		}
		if between != nil {
			between(*cursor)
		}
	}
}

// makeRetrying turns every nth of the newest tasks into a retrying one, and returns them, newest first.
func makeRetrying(t *testing.T, e *Env, nth, newest int) []pgqueue.TaskID {
	t.Helper()
	return Value[[]pgqueue.TaskID](t, e.Pool, `with changed as (
			update pgqueue.task_live set attempt = 1, lease_number = 1, max_attempts = 2, requeued_at = 'epoch'
			where namespace = $1 and id in (
				select id from (select id, row_number() over (order by id desc) as n from pgqueue.task_live where namespace = $1) t
				where n % $2 = 1 % $2 and n <= $3)
			returning id)
		select array_agg(id order by id desc) from changed`, e.NS, nth, newest)
}

func TestQ55_NoLookupIfTheScanFillsThePage(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it counts the entries that the coordinator reads")
	e := NewEnv(t, pgtest.Alone())
	addScheduled(t, e, 3000)
	want, conn := makeRetrying(t, e, 20, 3000), e.Session(t, ReadCommitted)
	var got []pgqueue.TaskID
	if read := EntriesRead(t, conn, "task_requeued_idx", func() { got = searchPages(t, e, conn, "'{RETRYING}'", nil) }); read > 0 || !slices.Equal(got, want) {
		t.Errorf("the search finds %d of %d tasks, and looks up %d", len(got), len(want), read)
	}
}

// Matches at the newest end that almost fill a page do not delay the lookup of the rest.
func TestQ55_LookupAfterNewestMatches(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it counts the entries that the coordinator reads")
	e := NewEnv(t, pgtest.Alone())
	addScheduled(t, e, 1)
	oldest := makeRetrying(t, e, 1, 1)
	addScheduled(t, e, 5000)
	want, conn := append(makeRetrying(t, e, 1, 40), oldest...), e.Session(t, ReadCommitted)
	var got []pgqueue.TaskID
	if read := EntriesRead(t, conn, "task_pkey", func() { got = searchPages(t, e, conn, "'{RETRYING}'", nil) }); read > 2000 || !slices.Equal(got, want) {
		t.Errorf("the search finds %d of %d tasks, and reads %d entries", len(got), len(want), read)
	}
}

// A later page skips the backlog too, wherever the one before it ended, and whatever has become of the task at its cursor.
func TestQ55_LaterPagesSkipTheBacklog(t *testing.T) {
	slow.Test(t)
	e := NewEnv(t, RealClock, pgtest.Alone())
	addScheduled(t, e, 1)
	oldest := makeRetrying(t, e, 1, 1)
	addScheduled(t, e, 5000)
	want, conn := append(makeRetrying(t, e, 20, 250), oldest...), e.Session(t, ReadCommitted)
	search := func(arguments string, between func(pgqueue.TaskID)) {
		var got []pgqueue.TaskID
		if read := EntriesRead(t, conn, "task_pkey", func() { got = searchPages(t, e, conn, arguments, between) }); read > 2000 || !slices.Equal(got, want) {
			t.Errorf("%s finds %d of %d tasks, and reads %d entries", arguments, len(got), len(want), read)
		}
	}
	search("'{RETRYING}'"+oneStep, nil)
	search("'{RETRYING}', max_tasks => 13", func(id pgqueue.TaskID) {
		Exec(t, e.Pool, "select pgqueue.discard($2, namespace => $1)", e.NS, id)
	})

	// The task at the cursor is postponed without ever having run.
	want = []pgqueue.TaskID{want[0], oldest[0]}
	Exec(t, e.Pool, `update pgqueue.task_live set attempt = 0, lease_number = 0, requeued_at = null, run_after = 'epoch'
		where namespace = $1 and id in ($2, $3)`, e.NS, want[0], want[1])
	search("'{DUE}', max_tasks => 1", func(id pgqueue.TaskID) {
		Exec(t, e.Pool, "select pgqueue.change_tasks(array[$2::uuid], delay => $3, namespace => $1)", e.NS, id, time.Hour)
	})
}

// If an index has too many tasks for a lookup, the search still finds every match, and only its first call tries the lookup.
func TestQ55_TooManyToLookUp(t *testing.T) {
	slow.Test(t)
	e := NewEnv(t, RealClock, pgtest.Alone())
	addScheduled(t, e, 2)
	want := makeRetrying(t, e, 1, 2)
	addScheduled(t, e, 10001)
	Exec(t, e.Pool, "update pgqueue.task_live set requeued_at = 'epoch' where namespace = $1", e.NS)
	conn := e.Session(t, ReadCommitted)
	var got []pgqueue.TaskID
	if read := EntriesRead(t, conn, "task_requeued_idx", func() { got = searchPages(t, e, conn, "'{RETRYING}'"+oneStep, nil) }); read > 10100 || !slices.Equal(got, want) {
		t.Errorf("the search finds %v, want %v. It looks up %d tasks", got, want, read)
	}
}

func TestFindTasks_PayloadsAreReadLast(t *testing.T) {
	NotOnCitus(t, "it counts the entries that the coordinator reads")
	e := NewEnv(t, pgtest.Alone())
	Exec(t, e.Pool, `select pgqueue.enqueue('t', (select jsonb_agg(md5(i::text)) from generate_series(1, 300) i), namespace => $1)`, e.NS)
	conn := e.Session(t, ReadCommitted)
	const reads = `select pg_stat_get_xact_blocks_fetched(reltoastrelid) from pg_class where oid = 'pgqueue.task_live'::regclass`
	Exec(t, conn, "begin")
	for _, filter := range []string{
		"task_name => 'other'", "active_key => 'k'", "resource_key => 'k'", "fairness_key => 'k'", "sequence_key => 'k'",
		`metadata_contains => '{"k": 1}'`, "awaited_signal => 'k'", "discard_reason => 'expired'",
	} {
		before := Value[int](t, conn, reads)
		searchPages(t, e, conn, "payload => 'a', payload_contains => '[]', "+filter, nil)
		if read := Value[int](t, conn, reads) - before; read > 0 {
			t.Errorf("a search with %s reads %d pages of another task's payload", filter, read)
		}
	}
	Exec(t, conn, "commit")
}
