package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/sql"
)

// testWorker is the command-line argument that makes the test binary run as a demo worker instead of running tests.
const testWorker = "-demo-worker"

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == testWorker {
		if err := RunWorker(context.Background(), os.Stdin); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	pgtest.Main(m, pgtest.Options{Migrate: sql.Migrate})
}

// small returns the options for a short demo that enqueues the embedded sample webhooks.
func small(t *testing.T, db *pgtest.DB, out *strings.Builder) Options {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return Options{
		DatabaseURL: db.URL(), Limit: 400, Producers: 4, Workers: 3, Spread: 1500 * time.Millisecond, JSON: true,
		Out: out, Log: t.Output(), worker: []string{self, testWorker},
	}
}

// wantNoSessions checks that all of the demo's processes have disconnected.
func wantNoSessions(t *testing.T, db *pgtest.DB) {
	t.Helper()
	conn := db.Conn(t)
	deadline := time.Now().Add(pgtest.WaitTimeout)
	for {
		var sessions int
		err := conn.QueryRow(t.Context(), `select count(*) from pg_catalog.pg_stat_activity
			where datname = current_database() and pid <> pg_backend_pid() and backend_type = 'client backend'`).Scan(&sessions)
		if err != nil {
			t.Fatal(err)
		}
		if sessions == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d sessions are left behind", sessions)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func TestRun(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	db := pgtest.New(t, pgtest.Private())
	var out strings.Builder
	if err := Run(t.Context(), small(t, db, &out)); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	wantNoSessions(t, db)
	var s summary
	if err := json.Unmarshal([]byte(out.String()), &s); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	if !s.OK || s.Offered != 400 || s.Offered != s.Created+s.Reused+s.Conflicts || s.Errors != 0 || s.Created != s.Settled || s.Settled != s.Stored.Successful {
		t.Errorf("the summary does not add up: %+v", s)
	}
	if s.Active == 0 || s.Window+s.Both == 0 || s.OtherBody == 0 || s.Retried == 0 {
		t.Errorf("something is not shown: %+v", s)
	}
	if s.Killed != "worker 2" || s.Held == 0 || s.Reaped == 0 || s.Checks == 0 {
		t.Errorf("killed %q, held %d, reaped %d, %d checks", s.Killed, s.Held, s.Reaped, s.Checks)
	}
	if want := fmt.Sprintf("demo: offered 400, created %d, reused %d (active ", s.Created, s.Reused); !strings.HasPrefix(s.line(), want) || !strings.HasSuffix(s.line(), ": ok") {
		t.Errorf("the last line is %q", s.line())
	}
}

// Each of these corruptions must fail the demo's final check.
func TestCheckFindsInconsistencies(t *testing.T) {
	slow.Long(t)
	const first = "(select namespace, id from pgqueue.task where namespace = $1 order by id limit 1)"
	for _, c := range []struct{ name, tamper, want string }{
		{"a lost task", "delete from pgqueue.task where (namespace, id) in " + first, "1 tasks that receipts name are not in the database"},
		{"a pending task", "update pgqueue.task set status = 'READY', claimable = true, finished_at = null where (namespace, id) in " + first,
			"1 tasks are still pending"},
		{"a task without a receipt", "select pgqueue.enqueue('stranger', namespace => $1)", "1 tasks in the database have no receipt"},
		{"two pending tasks of a key", `with keys as (select id, 1 as made from pgqueue.task where namespace = $1 order by id limit 2)
			update pgqueue.task set status = 'READY', claimable = true, finished_at = null, lock_key = '00000000-0000-0000-0000-000000000001' where namespace = $1 and id in (select id from keys)`,
			"1 active keys have more than one pending task"},
		{"a window key of a missing task", "update pgqueue.unique_window set task_id = '00000000-0000-7000-8000-000000000000' where (namespace, key) in " +
			"(select namespace, key from pgqueue.unique_window where namespace = $1 limit 1)", "1 window keys point to tasks that do not exist"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			db := pgtest.New(t, pgtest.Private())
			var out strings.Builder
			o := small(t, db, &out)
			o.Limit, o.Spread = 40, 200*time.Millisecond
			o.tamper = func(ctx context.Context, pool *pgxpool.Pool, namespace string) error {
				_, err := pool.Exec(ctx, c.tamper, namespace)
				return err
			}
			if err := Run(t.Context(), o); !errors.Is(err, ErrNotOK) {
				t.Fatalf("the error is %v\n%s", err, out.String())
			}
			if !strings.Contains(out.String(), c.want) || !strings.Contains(out.String(), `"ok":false`) {
				t.Errorf("want %q in\n%s", c.want, out.String())
			}
		})
	}
}

func TestInterrupt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	db := pgtest.New(t, pgtest.Private())
	var out strings.Builder
	o := small(t, db, &out)
	o.Spread = feedTime
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, o) }()
	conn := db.Conn(t)
	deadline := time.Now().Add(pgtest.WaitTimeout)
	for begun := false; !begun; time.Sleep(20 * time.Millisecond) {
		err := conn.QueryRow(t.Context(), "select exists (select from pgqueue.task)").Scan(&begun)
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("no task is there, %v", err)
		}
	}
	cancel()
	interrupted := time.Now()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the error is %v", err)
	}
	if took := time.Since(interrupted); took > feedTime*2/3 {
		t.Errorf("it took %s to stop", took)
	}
	if err := conn.Close(t.Context()); err != nil {
		t.Error(err)
	}
	wantNoSessions(t, db)
}

func TestWorkerFailures(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	db := pgtest.New(t, pgtest.Private())
	for _, c := range []struct {
		name    string
		command []string
		want    string
	}{
		{"no program", []string{filepath.Join(t.TempDir(), "missing")}, "start worker 1"},
		{"exits immediately", []string{"sh", "-c", "echo the reason >&2; exit 3"}, "the reason"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out strings.Builder
			o := small(t, db, &out)
			o.worker = c.command
			if err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("the error is %v, want %q", err, c.want)
			}
		})
	}
	if err := RunWorker(t.Context(), strings.NewReader("")); err == nil {
		t.Error("RunWorker returned no error for empty input")
	}
	wantNoSessions(t, db)
}

func TestOptions(t *testing.T) {
	t.Parallel()
	for _, o := range []Options{
		{Workers: 3}, {Producers: 4, Workers: 1}, {Producers: 4, Workers: 3, Limit: -1}, {Producers: 4, Workers: 3, Redeliver: -1},
		{Producers: 4, Workers: 3, Redeliver: 101}, {Producers: 4, Workers: 3, Spread: -1}, {Producers: 4, Workers: 3, Spread: time.Hour},
	} {
		if err := o.check(); err == nil {
			t.Errorf("%+v is fine", o)
		}
	}
}
