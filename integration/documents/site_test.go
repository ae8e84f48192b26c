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

	"github.com/pgqueue/pgqueue/sql/devserver"
)

// site is the environment in which one page's commands run. psql and pgqueue are in PATH, and the working directory has only symlinks to
// the repository's top-level entries. No variable names a database.
type site struct {
	dir      string
	checkout string // the absolute path of the repository's root
	env      []string
	psql     string // the name or path of the psql executable
}

func newSite(t *testing.T) *site {
	t.Helper()
	scratch, err := scratchOnce()
	if err != nil {
		t.Fatal(err)
	}
	s := &site{psql: "psql"}
	if s.checkout, err = filepath.Abs(root); err != nil {
		t.Fatal(err)
	}
	// Each site has its own parent, because a page may create a directory beside the checkout.
	parent, err := traversableTempDir(scratch, "site-")
	if err != nil {
		t.Fatal(err)
	}
	if s.dir, err = traversableTempDir(parent, ""); err != nil {
		t.Fatal(err)
	}
	if err := linkEntries(s.checkout, s.dir); err != nil {
		t.Fatal(err)
	}
	installed := filepath.Join(s.dir, "bin")
	path := []string{installed, filepath.Join(scratch, "bin"), os.Getenv("PATH")}
	if programs, err := devserver.FindPrograms(t.Context()); err == nil {
		path = append(path, programs.Dir)
		if _, err := os.Stat(programs.Path("psql")); err == nil {
			s.psql = programs.Path("psql")
		}
	}
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); name == "PGBIN" || !strings.HasPrefix(name, "PG") && !strings.HasSuffix(name, "DATABASE_URL") {
			s.env = append(s.env, entry)
		}
	}
	s.env = append(s.env, "PATH="+strings.Join(path, string(filepath.ListSeparator)), "GOBIN="+installed,
		// git refuses to read another user's checkout, and linking is faster without debug information.
		"GOFLAGS="+os.Getenv("GOFLAGS")+" -buildvcs=false -ldflags=-s",
		devserver.DirEnv+"="+filepath.Join(s.dir, "dev"),
		// A client that is given no host must fail, instead of connecting to some other server on this machine.
		"PGHOST="+filepath.Join(scratch, "no-database-named"))
	return s
}

// traversableTempDir is like os.MkdirTemp, but lets other OS users traverse the directory, because a development server may run as one.
func traversableTempDir(parent, pattern string) (string, error) {
	dir, err := os.MkdirTemp(parent, pattern)
	if err != nil {
		return "", err
	}
	return dir, os.Chmod(dir, 0o711)
}

// linkEntries creates a symlink in the directory to for each entry of the directory from, except hidden ones.
func linkEntries(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		if err := os.Symlink(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())); err != nil {
			return err
		}
	}
	return nil
}

// scratchOnce returns the temporary directory that holds all sites, and the pgqueue executable in bin/.
var scratchOnce = sync.OnceValues(func() (_ string, err error) {
	if scratchDir, err = traversableTempDir("", "pgqueue-documents-"); err != nil {
		return "", err
	}
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", filepath.Join(scratchDir, "bin", "pgqueue"), "./cmd/pgqueue")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the command: %w\n%s", err, out)
	}
	return scratchDir, nil
})

// scratchDir is the directory that scratchOnce created, or "" if it has not run.
var scratchDir string

func removeScratch() error { return os.RemoveAll(scratchDir) }

// program writes the Go program in b to a new directory, and returns the shell command that runs it.
func (s *site) program(t *testing.T, b block) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(file, []byte(b.text), 0o644); err != nil {
		t.Fatal(err)
	}
	return "go run " + shellQuote(file)
}

var newRole = regexp.MustCompile(`(?i)\bcreate (?:role|user) (\w+)`)

// dropRolesOnCleanup drops, after the test, each role that text creates. Roles are server-wide, so they would outlive the test's
// database.
func (s *site) dropRolesOnCleanup(t *testing.T, databaseURL, text string) {
	for _, m := range newRole.FindAllStringSubmatch(text, -1) {
		if m[1] == "mapping" { // CREATE USER MAPPING does not create a role
			continue
		}
		t.Cleanup(func() {
			drop := fmt.Sprintf("drop owned by %s; drop role %s;", m[1], m[1])
			if out, err := s.script(context.WithoutCancel(t.Context()), databaseURL, drop); err != nil {
				t.Errorf("drop role %s: %v\n%s", m[1], err, out)
			}
		})
	}
}

// script runs SQL up to its first error, and returns what it prints.
func (s *site) script(ctx context.Context, databaseURL, sql string) (string, error) {
	cmd := exec.CommandContext(ctx, s.psql, "-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", databaseURL, "-f", "-")
	cmd.Env = s.env
	cmd.Stdin = strings.NewReader(sql)
	output, err := cmd.CombinedOutput()
	return string(output), err
}
