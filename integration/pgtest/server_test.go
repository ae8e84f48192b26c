//go:build unix

package pgtest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/creack/pty"
	"github.com/jackc/pgx/v5"
	"github.com/moby/moby/client"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// fakeDaemon is a Docker daemon that cannot run containers.
type fakeDaemon struct {
	hangs, hasImage bool

	mu       sync.Mutex
	requests []string
}

func (d *fakeDaemon) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	d.requests = append(d.requests, r.URL.Path)
	d.mu.Unlock()
	w.Header().Set("Api-Version", "1.44")
	w.Header().Set("Content-Type", "application/json")
	switch path := r.URL.Path; {
	case d.hangs:
		<-r.Context().Done()
	case strings.HasSuffix(path, "/_ping"), strings.HasSuffix(path, "/info"), d.hasImage && strings.Contains(path, "/images/postgres:"):
		fmt.Fprint(w, "{}")
	case strings.HasSuffix(path, "/networks"):
		fmt.Fprint(w, `[{"Name": "bridge"}]`)
	case strings.HasSuffix(path, "/containers/create"):
		http.Error(w, `{"message": "no space left"}`, http.StatusInternalServerError)
	default:
		http.Error(w, `{"message": "not found"}`, http.StatusNotFound)
	}
}

func (d *fakeDaemon) requested(part string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.requests, func(path string) bool { return strings.Contains(path, part) })
}

// tests returns a command that runs one test of this package in a new process, with d as its Docker daemon. The process's environment
// contains only PATH, HOME, DOCKER_HOST and the given variables.
func (d *fakeDaemon) tests(t *testing.T, variables ...string) *exec.Cmd {
	t.Helper()
	daemon := httptest.NewServer(d)
	t.Cleanup(daemon.Close)
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestLookAtUnknownPID$")
	cmd.Env = append([]string{
		"PATH=" + localPrograms(t).Dir + string(filepath.ListSeparator) + os.Getenv("PATH"), "HOME=" + t.TempDir(),
		"DOCKER_HOST=tcp://" + daemon.Listener.Addr().String(),
	}, variables...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // detach from the user's terminal
	return cmd
}

func localPrograms(t *testing.T) devserver.Programs {
	t.Helper()
	programs, err := devserver.FindPrograms(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return programs
}

func TestFallsBackToLocalServer(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for reason, daemon := range map[string]*fakeDaemon{
		"no Docker daemon answers": {hangs: true},
		"no space left":            {hasImage: true},
		fmt.Sprint("run docker pull postgres:", localPrograms(t).Major): {},
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			out, err := daemon.tests(t).CombinedOutput()
			if err != nil || !strings.Contains(string(out), "pgtest: using a local PostgreSQL") || !strings.Contains(string(out), reason) {
				t.Errorf("%v, want success on a local server because of %q:\n%s", err, reason, out)
			}
			if daemon.requested("/images/create") || daemon.requested("ryuk") {
				t.Error("the default pulls an image, or needs Ryuk")
			}
		})
	}
}

func TestVariablesChooseServer(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for _, c := range []struct {
		variable, want string
		passes, docker bool
	}{
		{"PGBIN=" + localPrograms(t).Dir, "pgtest: using a local PostgreSQL", true, false},
		{pgqueuetest.ServerEnv + "=" + Empty(t).URL(), "pgtest: using the server at " + pgqueuetest.ServerEnv, true, false},
		{ImageEnv + "=postgres:mine", "pgtest: container of " + ImageEnv + "=postgres:mine", false, true},
	} {
		daemon := &fakeDaemon{hasImage: true}
		out, err := daemon.tests(t, c.variable).CombinedOutput()
		if (err == nil) != c.passes || !strings.Contains(string(out), c.want) || daemon.requested("/") != c.docker {
			t.Errorf("%+v: %v, asked Docker: %t\n%s", c, err, daemon.requested("/"), out)
		}
	}
}

// The message that names the automatically chosen server appears on the terminal even if stdout and stderr are redirected, as they are
// under go test.
func TestAutomaticChoiceReachesTerminal(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	cmd := new(fakeDaemon).tests(t)
	cmd.Stdout, cmd.Stderr = io.Discard, io.Discard
	terminal, err := pty.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	if line, err := bufio.NewReader(terminal).ReadString('\n'); !strings.HasPrefix(line, "pgtest: using a local PostgreSQL") {
		t.Errorf("the terminal shows %q, %v", line, err)
	}
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

// Killing a test process also removes its PostgreSQL container. This test is skipped unless the package's tests use a container, as they do
// in .ci/containers.
func TestKilledTestsLeaveNoContainer(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const victim = "PGQUEUE_TEST_VICTIM"
	if os.Getenv(victim) != "" {
		fmt.Println(os.Getenv(pgqueuetest.ServerEnv))
		_, err := io.ReadAll(os.Stdin)
		t.Fatalf("not killed: %v", err)
	}
	if !strings.HasPrefix(chosen.name, "a container") {
		t.Skip("the tests use " + chosen.name)
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), victim+"=yes", pgqueuetest.ServerEnv+"=")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if _, err := cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var url string
	if _, err := fmt.Fscanln(out, &url); err != nil {
		t.Fatal(err)
	}
	d, err := connectDocker(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	id := containerAt(t, d, url)

	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if cmd.Wait() == nil {
		t.Fatal("the tests ended by themselves")
	}
	for deadline := time.Now().Add(WaitTimeout); ; time.Sleep(50 * time.Millisecond) {
		_, err := d.ContainerInspect(t.Context(), id, client.ContainerInspectOptions{})
		if errdefs.IsNotFound(err) {
			return
		}
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("container %s is still there: %v", id, err)
		}
	}
}

// containerAt returns the ID of the container that publishes the port of a URL.
func containerAt(t *testing.T, d docker, url string) string {
	t.Helper()
	config, err := pgx.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	running, err := d.ContainerList(t.Context(), client.ContainerListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range running.Items {
		for _, p := range c.Ports {
			if p.PublicPort != config.Port {
				continue
			}
			if net.ParseIP(config.Host).IsLoopback() && !p.IP.IsLoopback() {
				t.Errorf("a local container listens on %s", p.IP)
			}
			return c.ID
		}
	}
	t.Fatalf("no container publishes port %d", config.Port)
	return ""
}
