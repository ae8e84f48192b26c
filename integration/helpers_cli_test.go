package integration_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

var cliDir string

var buildCLI = sync.OnceValues(func() (path string, err error) {
	if cliDir, err = os.MkdirTemp("", "pgqueue-cli-"); err != nil {
		return "", err
	}
	if out, err := osexec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", cliDir, "../cmd/pgqueue").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the CLI: %w\n%s", err, out)
	}
	return osexec.LookPath(filepath.Join(cliDir, "pgqueue")) // adds .exe on Windows
})

// cliBinary returns the path of the CLI, which is built once for all tests.
func cliBinary(t *testing.T) string {
	t.Helper()
	path, err := buildCLI()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func removeCLI() error { return os.RemoveAll(cliDir) }

// cliEnv runs the pgqueue binary, with a database named in its environment.
type cliEnv struct {
	bin string
	env []string
	// If group is set, each command starts in its own process group, as it would in an interactive shell.
	group bool
}

// cliWithURL returns a cliEnv whose DATABASE_URL is url, or is unset if url is empty. The entries of env are added to the commands'
// environment.
func cliWithURL(bin, url string, env ...string) cliEnv {
	s := cliEnv{bin: bin}
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(name, "PG") && name != "DATABASE_URL" {
			s.env = append(s.env, entry)
		}
	}
	if pgbin := os.Getenv("PGBIN"); pgbin != "" {
		s.env = append(s.env, "PGBIN="+pgbin)
	}
	if url != "" {
		s.env = append(s.env, "DATABASE_URL="+url)
	}
	s.env = append(s.env, env...)
	return s
}

// cliWithDatabase returns a cliEnv that uses a new, migrated test database.
func cliWithDatabase(t *testing.T, bin string) cliEnv {
	t.Helper()
	s, _ := newCLIEnv(t, bin)
	return s
}

// newCLIEnv creates a migrated test database. It returns a cliEnv that runs commands against the database, and an env through which the
// test can query it directly.
func newCLIEnv(t *testing.T, bin string) (cliEnv, *env) {
	t.Helper()
	e := newEnv(t)
	e.ns = "default"
	if mode := os.Getenv(pgtest.ExecModeEnv); mode != "" {
		return cliWithURL(bin, e.db.URL("default_query_exec_mode", mode)), e
	}
	return cliWithURL(bin, e.db.URL()), e
}

// cliWithDevServer returns a cliEnv without a database URL, so its commands use the embedded development server. The server's files go in a
// temporary directory.
func cliWithDevServer(t *testing.T, bin string) cliEnv {
	t.Helper()
	return cliWithURL(bin, "", devserver.DirEnv+"="+devServerDir(t))
}

// devServerDir creates a temporary directory for the development server. Other users can traverse it, because the server may run under a
// separate, unprivileged account.
func devServerDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "pgqueue-cli-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	if err := os.Chmod(dir, 0o711); err != nil {
		t.Fatal(err)
	}
	return dir
}

// onDatabaseAndDevServer runs test twice: with DATABASE_URL set to a test database, and with the embedded development server.
func onDatabaseAndDevServer(t *testing.T, bin string, test func(t *testing.T, s cliEnv)) {
	t.Run("database", func(t *testing.T) {
		t.Parallel()
		test(t, cliWithDatabase(t, bin))
	})
	t.Run("embedded", func(t *testing.T) {
		slow.Long(t) // starting a dev server is slow, and cliDev already tests that server in the default test run
		t.Parallel()
		test(t, cliWithDevServer(t, bin))
	})
}

// process is a running command.
type process struct {
	cmd            *osexec.Cmd
	stdout, stderr syncBuffer
	cancel         context.CancelFunc
}

// syncBuffer collects output that the test reads while it is still being written.
type syncBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (w *syncBuffer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.Write(p)
}

func (w *syncBuffer) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.String()
}

// await waits until text has appeared in the output at least the given number of times.
func (w *syncBuffer) await(t *testing.T, text string, times int) {
	t.Helper()
	eventually(t, func() bool { return strings.Count(w.String(), text) >= times }, func() string {
		return "the output has no " + text + ":\n" + w.String()
	})
}

func (s cliEnv) start(t *testing.T, stdin string, args ...string) *process {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*waitTimeout)
	p := &process{cmd: osexec.CommandContext(ctx, s.bin, args...), cancel: cancel}
	p.cmd.Env = s.env
	p.cmd.SysProcAttr = processGroup(s.group)
	p.cmd.Stdin = strings.NewReader(stdin)
	p.cmd.Stdout, p.cmd.Stderr = &p.stdout, &p.stderr
	p.cmd.WaitDelay = 10 * time.Second
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *process) signal(t *testing.T, signal os.Signal) {
	t.Helper()
	if err := p.cmd.Process.Signal(signal); err != nil {
		t.Fatal(err)
	}
}

// wait waits for the process to exit and returns its exit code, or -1 if a signal killed it.
func (p *process) wait(t *testing.T) int {
	t.Helper()
	defer p.cancel()
	err := p.cmd.Wait()
	var exit *osexec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatalf("%v: %v", p.cmd.Args, err)
	}
	return p.cmd.ProcessState.ExitCode()
}

// run runs a command, checks that it exits with code 0, and returns its standard output.
func (s cliEnv) run(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	p := s.start(t, stdin, args...)
	if code := p.wait(t); code != 0 {
		t.Fatalf("pgqueue %s: exit code %d\n%s%s", strings.Join(args, " "), code, &p.stdout, &p.stderr)
	}
	return p.stdout.String()
}

// fails runs a command that must exit with code, and returns its standard output. The standard error must contain message, and must not
// contain internal details such as a SQLSTATE or a stack trace.
func (s cliEnv) fails(t *testing.T, code int, stdin, message string, args ...string) string {
	t.Helper()
	p := s.start(t, stdin, args...)
	got, text := p.wait(t), p.stderr.String()
	if got != code || !strings.Contains(text, message) {
		t.Errorf("pgqueue %s: exit code %d, want %d and %q in:\n%s", strings.Join(args, " "), got, code, message, text)
	}
	for _, dump := range []string{"SQLSTATE", "goroutine", "panic", "&{", "0x"} {
		if strings.Contains(text, dump) {
			t.Errorf("pgqueue %s: the error has %q: %s", strings.Join(args, " "), dump, text)
		}
	}
	return p.stdout.String()
}

// lines splits an output into lines of words.
func lines(text string) [][]string {
	var split [][]string
	for line := range strings.Lines(text) {
		split = append(split, strings.Fields(line))
	}
	return split
}

// created enqueues a task and returns its id.
func (s cliEnv) created(t *testing.T, args ...string) string {
	t.Helper()
	words := lines(s.run(t, "", append([]string{"enqueue"}, args...)...))
	if len(words) != 1 || len(words[0]) != 2 || words[0][0] != "CREATED" {
		t.Fatalf("enqueue prints %q, want CREATED and an id", words)
	}
	return words[0][1]
}

// shownTask holds the fields that the tests read from the output of "pgqueue task --json".
type shownTask struct {
	Name     string
	Status   string
	Queue    string
	RunAfter time.Time `json:"run_after"`
	Attempt  int
	Payload  json.RawMessage
	Metadata json.RawMessage
	Result   json.RawMessage
	Attempts []struct {
		Outcome    string
		FinishedAt time.Time `json:"finished_at"`
		Error      *string
	}
}

func (s cliEnv) task(t *testing.T, id string) (shown shownTask) {
	t.Helper()
	decode(t, s.run(t, "", "task", "--json", id), &shown)
	return shown
}

// count returns the number of tasks in a state, over all queues.
func (s cliEnv) count(t *testing.T, state string) (total float64) {
	t.Helper()
	for line := range strings.Lines(s.run(t, "", "stats", "--json")) {
		var stats map[string]any
		decode(t, line, &stats)
		total += stats[state].(float64)
	}
	return total
}

func decode(t *testing.T, text string, into any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		t.Fatalf("%v: %q", err, text)
	}
}
