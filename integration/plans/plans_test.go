package plans_test

import (
	"context"
	_ "embed"
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/integration/scenario"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/sql"
)

var explain = flag.Bool("explain", false, "log the plans of a call that fails, with auto_explain")

//go:embed testdata/fill.sql
var fillSQL string

func TestMain(m *testing.M) {
	pgtest.Main(m, pgtest.Options{Migrate: func(ctx context.Context, conn *pgx.Conn) error {
		if err := sql.Migrate(ctx, conn); err != nil {
			return err
		}
		_, err := conn.Exec(ctx, scenario.Fixture+fillSQL+`;
			do $$
			declare
				v_table regclass;
			begin
				for v_table in select c.oid from pg_class c where c.relnamespace = 'pgqueue'::regnamespace and c.relkind = 'r' loop
					execute format('alter table %s set (autovacuum_enabled = false)', v_table);
				end loop;
			end
			$$`)
		return err
	}})
}

const (
	// filled is the number of tasks of each kind (running, blocked, archived and so on) that testdata/fill.sql adds.
	filled = 500
	// maxRows is the most rows that a call may read from one table or index.
	maxRows = 250
	// maxPages is the most pages that a call may read from one index, not counting an allowance for descending the B-tree (see
	// session.counters). This limit catches scans that filter on a non-leading index column, which read many pages but return few rows.
	maxPages = 3
	// rowsPerPage is a low estimate of the number of entries in an index page.
	rowsPerPage = 20
)

// namespace is the namespace used by the tests. Its name has the maximum length, so that its index entries fill many pages.
var namespace = strings.Repeat("n", 48)

// scan allows a function to read more than maxRows, and records why. The function may read passes*filled rows from each table or index. The
// table task_live holds four kinds of tasks, and so 4*filled rows. Reading it once therefore counts as four passes.
type scan struct {
	passes int64
	reason string
}

// scans lists the functions that may exceed maxRows, because they are meant to read a whole namespace or a large batch. Their reads must
// still be linear in the number of rows.
var scans = map[string]scan{
	"check_invariants":        {60, "checks every row against each rule"},
	"diagnose":                {40, "reads the pending tasks a few times for each check"},
	"recount_tasks":           {8, "counts every task"},
	"queue_stats":             {8, "counts the tasks that are not archived"},
	"queue_activity":          {8, "counts the tasks that are not archived"},
	"count_startable":         {12, "samples 4,000 due tasks, 1,000 resource keys and 11,000 leased tasks"},
	"list_queues":             {12, "reads the declared types, the open leases and the counts, and samples tasks"},
	"list_counters":           {12, "searches the pending tasks for their types"},
	"count_blocked":           {8, "counts the blocked tasks"},
	"count_states":            {8, "samples 2,000 tasks of each kind"},
	"count_waiting":           {8, "counts the pending tasks"},
	"list_fairness_keys":      {8, "counts the pending tasks"},
	"list_errors":             {8, "groups the failed tasks"},
	"list_causes":             {12, "groups the failed tasks, and searches the pending ones for retries"},
	"expand_id":               {8, "searches all IDs for a suffix"},
	"share_keys":              {16, "searches the pending tasks and the windows for a type"},
	"adopt_pending":           {16, "searches the pending tasks for a type"},
	"pause_tasks":             {8, "checks the oldest 2,000 tasks"},
	"list_pauses":             {2, "searches the queues for paused ones"},
	"scope_warning":           {16, "searches the pending tasks for a key"},
	"list_schedules":          {2, "returns every schedule"},
	"list_failure_types":      {2, "searches the declared types"},
	"declare_task":            {2, "locks the declared types when on_failure changes"},
	"declare_schedules":       {3, "searches the schedules for an owner"},
	"compare_declarations":    {3, "searches the schedules for an owner"},
	"list_declarations":       {4, "returns every declaration"},
	"withdraw_release":        {2, "searches the declarations for a release"},
	"close_lease":             {3, "notifies the workers of every queue"},
	"list_scopes":             {3, "ranks every resource key that has a limit or waiting tasks"},
	"list_workers":            {3, "counts the running tasks, and searches the closed leases for lost workers"},
	"list_abandoned_sessions": {3, "searches the closed leases for lost workers"},
	"list_stuck_handlers":     {3, "samples 2,000 running tasks"},
	"list_unhandled":          {3, "samples the newest 1,000 tasks"},
	"explain_key":             {16, "searches the newest 5,000 tasks for a free key"},
	"explain_duplicates":      {2, "searches the leased tasks for those that await archiving"},
	"list_duplicates":         {2, "as explain_duplicates"},
	"list_retryable":          {2, "as explain_duplicates"},
	"retry_many":              {2, "as explain_duplicates"},
	"explain_copies":          {2, "as explain_duplicates, with resolve"},
	"find_tasks":              {12, "searches in steps until its time limit"},
	"release_stale":           {3, "checks 10,000 keys"},
	"archive_step":            {8, "checks the tasks that have a lease, and 1,000 others"},
	"wake_step":               {8, "checks 1,000 resource keys and group members"},
	"prune_step":              {12, "runs archive_step and release_stale, and checks 10,000 closed leases"},
	"prune":                   {16, "deletes up to max_tasks, and the scenario's retention expires every finished task"},
	"run_job":                 {12, "runs one of the maintenance steps"},
	"drain_step":              {20, "runs every maintenance step"},
	"maintain":                {24, "runs every maintenance step"},
}

// states maps each test case to the statement that populates the tables before ANALYZE. The tasks that the measured calls act on are added
// only after ANALYZE, so the statistics do not include them.
var states = map[string]string{
	"empty": `select`,
	"one task": `select pgqueue.complete(
		scenario.start('{ns}', pgqueue.open_lease('w', namespace => '{ns}'), '{}'), 1, namespace => '{ns}')`,
	"another namespace": `select scenario.fixture('other', false)`,
	// Vacuum shrinks neither task_live nor its indexes, so after a backlog they have many pages for each row.
	"drained":        backlog + `analyze pgqueue.task_live; delete from pgqueue.task_live`,
	"nearly drained": backlog + `delete from pgqueue.task_live where id not in (select id from pgqueue.task_live order by id desc limit 3)`,
}

// drainedPasses replaces the limits of scans in the drained states, where these functions' plans read the namespace a few more times.
var drainedPasses = map[string]int64{"check_invariants": 80, "diagnose": 70}

const backlog = `select pgqueue.enqueue_arrays(array_fill('old'::text, '{10000}'),
	queues => array_fill('old'::text, '{10000}'), namespace => '{ns}');`

// Every public function reads a bounded number of rows after the tables have grown. The test checks this in a session that cached its plans
// while the tables were small, and in a new session that makes its plans from the outdated statistics.
func TestPlans(t *testing.T) {
	slow.Test(t)
	if os.Getenv(pgtest.CitusURLEnv) != "" {
		t.Skip("not on Citus: the statistics of the rows are on the other nodes")
	}
	for name, prepare := range states {
		t.Run(name, func(t *testing.T) {
			if name != "empty" {
				slow.Long(t)
			}
			db := pgtest.New(t, pgtest.Alone(), pgtest.WithIsolation("read committed"))
			admin := connect(t, db)
			scenarios := scenario.All(t, admin)
			names := scenario.Names{"ns": namespace}
			admin.exec(t, names.Fill(prepare))
			admin.exec(t, "vacuum analyze")

			// PostgreSQL may switch a statement to a generic plan after five executions. This session uses generic plans from the first
			// execution.
			cached := connect(t, db, pgtest.RuntimeParam("plan_cache_mode", "force_generic_plan"))
			if err := cached.QueryRow(t.Context(), "select scenario.fixture($1::text, false)", namespace).Scan(&names); err != nil {
				t.Fatal(err)
			}
			for _, s := range scenarios {
				cached.measure(t, s, names)
			}
			admin.exec(t, "select scenario.fill($1::text, $2::integer)", namespace, filled)

			var raised map[string]int64
			if strings.HasPrefix(prepare, backlog) {
				raised = drainedPasses
			}
			t.Run("cached", func(t *testing.T) { cached.check(t, scenarios, names, raised) })
			t.Run("fresh", func(t *testing.T) {
				slow.Long(t)
				connect(t, db).check(t, scenarios, names, raised)
			})
		})
	}
}

type session struct {
	*pgx.Conn

	plans []string // the query plans of the last call, if -explain is set
}

func connect(t *testing.T, db *pgtest.DB, options ...pgtest.ConnOption) *session {
	t.Helper()
	s := &session{}
	s.Conn = db.Conn(t, append(options, pgtest.Configure(func(config *pgxpool.Config) {
		config.ConnConfig.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) { s.plans = append(s.plans, notice.Message) }
	}))...)
	if *explain {
		s.exec(t, `load 'auto_explain';
			set auto_explain.log_nested_statements = on;
			set auto_explain.log_level = notice`)
	}
	return s
}

func (s *session) exec(t *testing.T, query string, args ...any) {
	t.Helper()
	if _, err := s.Exec(t.Context(), query, args...); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
}

func (s *session) check(t *testing.T, scenarios []scenario.Scenario, names scenario.Names, raised map[string]int64) {
	t.Helper()
	for _, c := range scenarios {
		rows, pages := int64(maxRows), int64(maxPages)
		if passes := max(scans[c.Function].passes, raised[c.Function]); passes > 0 {
			rows, pages = passes*filled, passes*filled/rowsPerPage
		}
		t.Run(c.Name, func(t *testing.T) {
			for relation, read := range s.measure(t, c, names) {
				if read.rows <= rows && read.pages <= pages {
					continue
				}
				t.Errorf("%s: read %d rows and passed over %d pages", relation, read.rows, max(read.pages, 0))
				for _, plan := range s.plans {
					if strings.Contains(plan, " "+relation+" ") {
						t.Log(plan)
					}
				}
			}
		})
	}
}

type reads struct{ rows, pages int64 }

// measure runs a scenario and rolls it back. It returns what the call read from each table and index.
func (s *session) measure(t *testing.T, c scenario.Scenario, names scenario.Names) map[string]reads {
	t.Helper()
	s.exec(t, "begin")
	defer s.exec(t, "rollback")
	if c.Tuned {
		s.exec(t, "select scenario.tune($1::text)", namespace)
	}
	if *explain {
		s.exec(t, "set local auto_explain.log_min_duration = 0; set local auto_explain.log_analyze = on")
	}
	before := s.counters(t)
	s.plans = nil
	s.exec(t, names.Fill(c.Call))
	after := s.counters(t)
	for relation, b := range before {
		after[relation] = reads{after[relation].rows - b.rows, after[relation].pages - b.pages}
	}
	return after
}

// counters returns the session's read counts for each table and index, from the pg_stat_get_xact functions.
// The row count includes only live rows. A count that included dead index entries would vary between runs, because scans can skip a dead
// entry only after older transactions have ended, including those of parallel tests in other databases.
// The page count is for indexes only. It excludes three pages per scan, insert and update, which is the allowance for descending the
// B-tree, and three more for each page that a split adds.
func (s *session) counters(t *testing.T) map[string]reads {
	t.Helper()
	rows, err := s.Query(t.Context(), `
		select c.relname::text,
			pg_stat_get_xact_tuples_fetched(c.oid) + case when c.relkind = 'r' then pg_stat_get_xact_tuples_returned(c.oid) else 0 end,
			coalesce(pg_stat_get_xact_blocks_fetched(i.indexrelid) - 3 * (pg_stat_get_xact_numscans(i.indexrelid)
				+ pg_stat_get_xact_tuples_inserted(i.indrelid) + pg_stat_get_xact_tuples_updated(i.indrelid)
				+ pg_relation_size(i.indexrelid) / 8192), 0)
		from pg_class c
		left join pg_index i on i.indexrelid = c.oid and pg_relation_size(c.oid) > 2 * 8192
		where c.relnamespace = 'pgqueue'::regnamespace and c.relkind in ('r', 'i')`)
	if err != nil {
		t.Fatal(err)
	}
	var relation string
	var read reads
	counters := map[string]reads{}
	if _, err := pgx.ForEachRow(rows, []any{&relation, &read.rows, &read.pages}, func() error {
		counters[relation] = read
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return counters
}
