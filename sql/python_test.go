//go:build unix

package sql

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// U3: the Python package runs exactly the SQL of Migrate, to install and to upgrade each release.
func TestPythonPlan(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	if exec.CommandContext(t.Context(), "python3", "-c", "import sys; assert sys.version_info >= (3, 10)").Run() != nil {
		t.Skip("needs Python 3.10")
	}
	loaded, starts := mustLoad(t), append([]int{0, legacyVersion}, releases(released)...)
	starts = slow.Size([]int{0, starts[len(starts)-1]}, starts)
	output := command(t, "../clients/python", "python3", "-B", "-c", `import json, sys
from worker.schema.plan import plan
print(json.dumps({start: "".join(plan(int(start))) for start in sys.argv[1].strip("[]").split()}))`, fmt.Sprint(starts))
	var got map[int]string
	if err := json.Unmarshal([]byte(output), &got); err != nil {
		t.Fatal(err)
	}
	for _, from := range starts {
		p := plan{loaded: loaded, from: from, online: true}
		want := []string{must(t)(p.begin())}
		for i := from; i < len(loaded); i++ {
			want = append(want, must(t)(p.migration(i)))
		}
		wantSameDump(t, fmt.Sprint("from version ", from), got[from], strings.Join(want, ""))
	}
}

// laterSources returns a copy of the Python package and the SQL, with a further migration that waits for the advisory lock 1 and fails if
// the table public.broken exists. An index build follows it.
func laterSources(t *testing.T) string {
	t.Helper()
	root, next := t.TempDir(), fmt.Sprintf("%03d_later.sql", len(mustLoad(t))+1)
	for _, folder := range []string{"sql", "functions", "clients/python/worker"} {
		if err := os.CopyFS(filepath.Join(root, folder), os.DirFS(filepath.Join("..", folder))); err != nil {
			t.Fatal(err)
		}
	}
	err := errors.Join(
		os.WriteFile(filepath.Join(root, "sql", next), []byte("create table public.broken (); "+pause), 0o600),
		os.WriteFile(filepath.Join(root, "sql/after", next), []byte("create index concurrently later_idx on pgqueue.task_live (name);"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// U3: the Python package's migrator behaves like Migrate beside other migrators, calls and long transactions, and after a failure.
func TestHistoryPythonMigrator(t *testing.T) {
	if !*history {
		t.Skip("needs psycopg2: run .ci/upgrade")
	}
	s, later := newDatabase(t), laterSources(t)
	conn, holder := s.connect(t), s.connect(t)
	installed := newMigratedDatabase(t).dump(t)

	t.Run("concurrent installs, one through a pooler", func(t *testing.T) {
		var migrators errgroup.Group
		for _, url := range []string{s.pooler(t, 2)().Config().ConnString(), s.url(t)} {
			migrators.Go(pythonMigrator(t, "..", url).Run)
		}
		if err := migrators.Wait(); err != nil {
			t.Fatal(err)
		}
		wantResult(t, conn, advisoryLocks, "0")
	})
	mustMigrateInPython(t, "..", s.url(t))
	wantSameDump(t, "the install", s.dump(t), installed)

	execute(t, conn, "drop function pgqueue.get_task")
	for _, c := range []struct{ role, want string }{{"postgres", "get_task are missing, and cannot"}, {"owner", "these were missing: get_task"}} {
		if said := mustMigrateInPython(t, "..", s.as(c.role).url(t)); !strings.Contains(said, c.want) {
			t.Errorf("as %s, the migrator said %q", c.role, said)
		}
	}
	wantSameDump(t, "the reinstalled functions", s.dump(t), installed)

	wantError := func(root string, db testDB, want string) {
		t.Helper()
		if out, err := pythonMigrator(t, root, db.url(t)).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("got %v, want an error with %q:\n%s", err, want, out)
		}
	}
	wantError(later, s.as("postgres"), "belongs to role owner")
	execute(t, conn, "create table public.broken ()")
	wantError(later, s, `"broken" already exists`)
	execute(t, conn, "drop table public.broken")
	const file, header = "functions/base/common/_now.sql", "create or replace function pgqueue._now() returns timestamptz\n"
	mistyped := laterSources(t)
	for _, body := range []string{"language slq as '';", "language sql sa '';"} {
		if err := os.WriteFile(filepath.Join(mistyped, file), []byte(header+body), 0o600); err != nil {
			t.Fatal(err)
		}
		wantError(mistyped, s, "in "+file)
	}
	wantSameDump(t, "after a failed upgrade", s.dump(t), installed)

	// The upgrade names a transaction that is in its way, and waits for it.
	snapshot := s.connect(t)
	execute(t, snapshot, "begin isolation level repeatable read; select 1")
	execute(t, holder, "select pg_advisory_lock(1); begin; select from pgqueue.task")
	upgrade := pythonMigrator(t, later, s.url(t))
	stderr, err := upgrade.StderrPipe()
	if err := errors.Join(err, upgrade.Start()); err != nil {
		t.Fatal(err)
	}
	notes := bufio.NewReader(stderr)
	if note := must(t)(notes.ReadString('\n')); !strings.Contains(note, fmt.Sprintf("pg_terminate_backend(%d)", holder.PgConn().PID())) {
		t.Errorf("the migrator said %q", note)
	}
	execute(t, holder, "commit")
	awaitWaiter(t, conn, holder)
	wantResult(t, conn, "select count(*) from pg_proc where proname = '_upgrade_barrier'", "1")
	execute(t, holder, "select pg_advisory_unlock(1)")

	// The index build lets calls through. If it is killed, the next run finishes it.
	execute(t, conn, fmt.Sprintf("select pgqueue.enqueue('send'), pg_terminate_backend(%d)", awaitWaiter(t, conn, snapshot)))
	if rest, err := io.ReadAll(notes); err != nil || upgrade.Wait() == nil || !strings.Contains(string(rest), "migrate again") {
		t.Errorf("the killed migrator said %q: %v", rest, err)
	}
	execute(t, snapshot, "commit")
	mustMigrateInPython(t, later, s.url(t))
	wantResult(t, conn, "select indisvalid from pg_index where indexrelid = 'pgqueue.later_idx'::regclass", "true")

	// An older package accepts the newer schema, unless that is incompatible.
	mustMigrateInPython(t, "..", s.url(t))
	wantResult(t, conn, "select version from "+VersionTable, fmt.Sprint(len(mustLoad(t))+1))
	execute(t, conn, "update pgqueue.schema_compatibility set breaking_version = pgqueue.schema_version()")
	wantError("..", s, "PQ010")
}
