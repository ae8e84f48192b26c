//go:build unix

package documents_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// site is the environment in which a page's commands run. DATABASE_URL names a test database, psql and pgqueue are in PATH, and the working
// directory has this repository's files.
type site struct {
	dir  string
	env  []string
	psql string // the name or path of the psql executable
}

func newSite(t *testing.T, db *pgtest.DB) *site {
	t.Helper()
	s := &site{dir: scratch(t), psql: "psql"}
	path := []string{filepath.Join(s.dir, "bin"), os.Getenv("PATH")}
	if programs, err := devserver.FindPrograms(t.Context()); err == nil {
		path = append(path, programs.Dir)
		if _, err := os.Stat(programs.Path("psql")); err == nil {
			s.psql = programs.Path("psql")
		}
	}
	for _, entry := range os.Environ() {
		if !strings.HasPrefix(entry, "PG") || strings.HasPrefix(entry, "PGBIN=") {
			s.env = append(s.env, entry)
		}
	}
	s.env = append(s.env, "PATH="+strings.Join(path, string(filepath.ListSeparator)), "GOBIN="+path[0], "DATABASE_URL="+db.URL(),
		devserver.DirEnv+"="+filepath.Join(s.dir, "dev"))
	s.env = append(s.env, libpq(t, db.URL())...)
	return s
}

// scratch returns the temporary working directory that all pages share. It contains symlinks to the repository's top-level entries, and the
// pgqueue executable in bin/.
func scratch(t *testing.T) string {
	t.Helper()
	dir, err := scratchOnce()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

var scratchOnce = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "pgqueue-documents-")
	if err != nil {
		return "", err
	}
	scratchDir = dir
	if err := os.Chmod(dir, 0o711); err != nil { // a development server may run as another OS user, who needs access
		return "", err
	}
	top, err := filepath.Abs(root)
	if err != nil {
		return "", err
	}
	entries, err := os.ReadDir(top)
	if err != nil {
		return "", err
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		if err := os.Symlink(filepath.Join(top, entry.Name()), filepath.Join(dir, entry.Name())); err != nil {
			return "", err
		}
	}
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", filepath.Join(dir, "bin", "pgqueue"), "./cmd/pgqueue")
	build.Dir = top
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the command: %w\n%s", err, out)
	}
	return dir, nil
})

// scratchDir is the directory that scratchOnce created, or "" if it has not run.
var scratchDir string

func removeScratch() error { return os.RemoveAll(scratchDir) }

// libpq returns the environment variables that make psql, run without connection options, connect to the test's database instead of another
// server on this machine.
func libpq(t *testing.T, databaseURL string) []string {
	t.Helper()
	config, err := pgx.ParseConfig(databaseURL)
	if err != nil {
		t.Fatal(err)
	}
	return []string{
		"PGHOST=" + config.Host, fmt.Sprintf("PGPORT=%d", config.Port),
		"PGUSER=" + config.User, "PGPASSWORD=" + config.Password, "PGDATABASE=" + config.Database,
	}
}

// program writes the Go program in b to a new directory, and returns the shell command that runs it.
func (s *site) program(t *testing.T, b block) string {
	t.Helper()
	dir, err := os.MkdirTemp(s.dir, "program-")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(b.text), 0o644); err != nil {
		t.Fatal(err)
	}
	return "go run ./" + filepath.Base(dir)
}

var newRole = regexp.MustCompile(`(?i)\bcreate (?:role|user) (\w+)`)

// dropRolesOnCleanup drops, after the test, each role that text creates. Roles are server-wide, so they would outlive the test's
// database.
func (s *site) dropRolesOnCleanup(t *testing.T, text string) {
	for _, m := range newRole.FindAllStringSubmatch(text, -1) {
		if m[1] == "mapping" { // CREATE USER MAPPING does not create a role
			continue
		}
		t.Cleanup(func() {
			if out, err := s.script(context.WithoutCancel(t.Context()), fmt.Sprintf("drop owned by %s; drop role %s;", m[1], m[1])); err != nil {
				t.Errorf("drop role %s: %v\n%s", m[1], err, out)
			}
		})
	}
}

// script runs SQL up to its first error, and returns what it prints.
func (s *site) script(ctx context.Context, sql string) (string, error) {
	cmd := exec.CommandContext(ctx, s.psql, "-X", "-q", "-v", "ON_ERROR_STOP=1", "-f", "-")
	cmd.Env = s.env
	cmd.Stdin = strings.NewReader(sql)
	output, err := cmd.CombinedOutput()
	return string(output), err
}
