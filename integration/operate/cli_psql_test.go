package integration_test

import (
	osexec "os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// findPSQL returns the psql in the server's bin directory, or the one in PATH.
func findPSQL(t *testing.T) string {
	t.Helper()
	program := "psql"
	if programs, err := devserver.FindPrograms(t.Context()); err == nil {
		program = programs.Path("psql")
	}
	if _, err := osexec.LookPath(program); err == nil {
		return program
	}
	inPath, err := osexec.LookPath("psql")
	if err != nil {
		t.Fatalf("the test needs psql, which is neither %s nor in PATH: install postgresql-client", program)
	}
	return inPath
}

// psql runs a script from stdin or a file, and returns what it prints.
func psql(t *testing.T, url, stdin string, args ...string) string {
	t.Helper()
	cmd := osexec.CommandContext(t.Context(), findPSQL(t), append([]string{"-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", url}, args...)...)
	cmd.Env = cliWithURL("", "").env
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("psql: %v\n%s", err, out)
	}
	return string(out)
}

// cliSQL checks that running the output of pgqueue sql in psql installs the same schema as pgqueue migrate.
func cliSQL(t *testing.T, bin string) {
	slow.Long(t) // package sql tests the same scripts in the default run
	script := cliWithURL(bin, "").run(t, "", "sql")
	migrated, installed := pgtest.Empty(t), pgtest.Empty(t)
	cliWithURL(bin, migrated.URL()).run(t, "", "migrate")
	if out := psql(t, installed.URL(), script, "-1"); out != "" {
		t.Errorf("psql prints %q", out)
	}
	if got, want := catalog(t, installed.Conn(t)), catalog(t, migrated.Conn(t)); got != want {
		t.Errorf("the script makes another schema than migrate:\n%s", difference(got, want))
	}
	cliWithURL(bin, installed.URL()).created(t, "t")
	if out := cliWithURL(bin, installed.URL()).run(t, "", "migrate"); !strings.HasSuffix(out, ": up to date\n") {
		t.Errorf("migrate after psql prints %q", out)
	}
	partial := pgtest.Empty(t)
	psql(t, partial.URL(), "", "-c", "create schema pgqueue; create table pgqueue.schema_migration as select 1 as version", "-f", "../sql/001_types.sql")
	psql(t, partial.URL(), cliWithURL(bin, "").run(t, "", "sql", "--from", "1"), "-1")
	cliWithURL(bin, partial.URL()).created(t, "t")

	folder := filepath.Join(t.TempDir(), "release")
	written := strings.Fields(cliWithURL(bin, "").run(t, "", "sql", "--files", folder))
	if len(written) < 4 || !slices.Contains(written, filepath.Join(folder, "pgqueue.control")) {
		t.Errorf("sql --files prints %q", written)
	}
	psql(t, installed.URL(), "", "-f", filepath.Join(folder, "pgqueue-uninstall.sql"), "-f", filepath.Join(folder, "pgqueue-install.sql"))
}

// TestExamplesInPSQL runs the scripts in examples/psql. Each runs twice on the same database, because the scripts are documented as
// repeatable.
func TestExamplesInPSQL(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	db := pgtest.New(t)
	for script, want := range map[string]string{
		"quickstart.sql": `first enqueue: CREATED
second enqueue: REUSED ACTIVE READY same task: t
claimed: send_invoice of order 42 attempt 1
completed: OK
state now: SUCCESSFUL with result {"sent": true}
third enqueue: CREATED same task: f
in the end: DISCARDED
`,
		"approval.sql": `before the approval: 0 tasks to do
after the approval: pay 9000 euros
completed: OK
`,
	} {
		for range 2 {
			if got := psql(t, db.URL(), "", "-f", filepath.Join("..", "examples", "psql", script)); got != want {
				t.Errorf("%s prints\n%s\nwant\n%s", script, got, want)
			}
		}
	}
}
