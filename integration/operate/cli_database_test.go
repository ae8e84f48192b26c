package operate_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// postgresVariables returns the variables with which psql would connect to db.
func postgresVariables(t *testing.T, db *pgtest.DB) []string {
	t.Helper()
	c, err := pgx.ParseConfig(db.URL())
	NoError(t, err)
	return []string{"PGHOST=" + c.Host, fmt.Sprint("PGPORT=", c.Port), "PGUSER=" + c.User, "PGPASSWORD=" + c.Password, "PGDATABASE=" + c.Database}
}

func withVariables(s CLIEnv, variables ...string) CLIEnv {
	s.Environ = slices.Concat(s.Environ, variables)
	return s
}

func TestQ60_NoDatabase(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	dir := t.TempDir()
	s := CLIWithURL(CLIBinary(t), "", devserver.DirEnv+"="+dir)
	for _, command := range []string{"enqueue t", "pause q", "stats", "migrate", "doctor", "uninstall --yes", "work --drain --exec true"} {
		s.Fails(t, 2, "", "no database: set DATABASE_URL", strings.Fields(command)...)
	}
	withVariables(s, "PGPASSWORD=secret", "PGHOST=").Fails(t, 2, "", "no database", "stats")
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("the directory of the development server has %v, %v", entries, err)
	}
}

func TestQ60_OrderOfDatabases(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	byFlag, byURL, byVariables := pgtest.New(t), pgtest.New(t), pgtest.New(t)
	nowhere, variables := cliWithDevServer(t, CLIBinary(t)), postgresVariables(t, byVariables)
	s := withVariables(nowhere, variables...)
	both := withVariables(s, "DATABASE_URL="+byURL.URL())
	createdID(t, s, "variables")
	createdID(t, both, "url")
	createdID(t, both, "flag", "--database-url", byFlag.URL())
	s.Run(t, "", "migrate")

	services := filepath.Join(t.TempDir(), "services")
	settings := strings.NewReplacer("PGHOST", "host", "PGPORT", "port", "PGUSER", "user", "PGPASSWORD", "password", "PGDATABASE", "dbname")
	NoError(t, os.WriteFile(services, []byte("[app]\n"+settings.Replace(strings.Join(variables, "\n"))), 0o600))
	createdID(t, withVariables(nowhere, "PGSERVICE=app", "PGSERVICEFILE="+services), "service")

	both.Fails(t, 2, "", "--database-url is empty", "enqueue", "t", "--database-url", "")
	withVariables(s, "DATABASE_URL=").Fails(t, 2, "", "DATABASE_URL is empty", "enqueue", "t")
	withVariables(s, "PGHOSTADDR=127.0.0.1").Fails(t, 2, "", "PGHOSTADDR is not supported", "enqueue", "t")
	for db, want := range map[*pgtest.DB]string{byFlag: "flag", byURL: "url", byVariables: "service variables"} {
		if got := Value[string](t, db.Conn(t), "select string_agg(name, ' ' order by name) from pgqueue.task_view"); got != want {
			t.Errorf("the tasks are %q, want %q", got, want)
		}
	}
}

func TestQ60_WorkerCommandsAvoidTheDevServer(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	dev := cliWithRunningDevServer(t, CLIBinary(t))
	s := withVariables(dev, postgresVariables(t, pgtest.New(t))...)
	id := createdID(t, s, "t", "--max-attempts", "1")
	s.Run(t, "", "work", "--drain", "--exec", "'"+s.Bin+"' enqueue next")
	if task := task(t, s, id); len(task.Attempts) != 1 || !strings.Contains(*task.Attempts[0].Error, "--env DATABASE_URL") {
		t.Errorf("the task is %+v", task)
	}
	if ready := count(t, dev, "ready"); ready != 0 {
		t.Errorf("the development server has %v tasks", ready)
	}
}

func TestQ60_Namespace(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	plain, e := NewCLIEnv(t, CLIBinary(t))
	s := withVariables(plain, "PGQUEUE_NAMESPACE=shop")
	createdID(t, s, "variable")
	createdID(t, s, "flag", "--namespace", "other")
	s.Run(t, "", "work", "--namespace", "other", "--drain", "--env", "DATABASE_URL", "--exec", "'"+s.Bin+"' enqueue next --queue later")
	withVariables(plain, "PGQUEUE_NAMESPACE=").Fails(t, 2, "", "PGQUEUE_NAMESPACE is empty", "enqueue", "t")
	const tasks = "select string_agg(name || ' in ' || namespace, ', ' order by name) from pgqueue.task_view"
	if got, want := Value[string](t, e.Pool, tasks), "flag in other, next in other, variable in shop"; got != want {
		t.Errorf("the tasks are %q, want %q", got, want)
	}

	// The doctor still checks every namespace, and its commands must work in the same shell.
	createdID(t, plain, "t", "--queue", "mail")
	plain.Run(t, "", "pause", "mail")
	doctor := s.Start(t, "", "doctor")
	doctor.Wait(t)
	WantInOutput(t, doctor.Stdout.String(), "pgqueue --namespace default resume mail")
}
