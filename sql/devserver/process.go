//go:build unix

package devserver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"
)

type process struct {
	cmd  *exec.Cmd
	done chan struct{}
	err  error // set before done is closed
}

// startProcess starts cmd, and leaves a goroutine waiting for it to exit. That goroutine is locked to the OS thread that started the child,
// to keep Go from ending the thread early: Linux sends the child its parent-death signal as soon as that thread exits.
func startProcess(cmd *exec.Cmd) (*process, error) {
	p := &process{cmd: cmd, done: make(chan struct{})}
	started := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(p.done)
		err := cmd.Start()
		started <- err
		if err == nil {
			p.err = cmd.Wait()
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

func (p *process) running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// signal sends sig to the process. It returns nil if the process has already exited, because callers only use it to stop the process.
func (p *process) signal(sig syscall.Signal) error {
	err := p.cmd.Process.Signal(sig)
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}

// stop sends the shutdown mode's signal, and escalates to SIGQUIT and SIGKILL if the server does not exit in time or ctx ends.
func (p *process) stop(ctx context.Context, mode StopMode) error {
	type attempt struct {
		signal   syscall.Signal
		patience time.Duration
	}
	attempts := []attempt{{syscall.SIGINT, 15 * time.Second}, {syscall.SIGQUIT, 5 * time.Second}, {syscall.SIGKILL, 5 * time.Second}}
	if mode == Immediate {
		attempts = attempts[1:]
	}
	for i, a := range attempts {
		if !p.running() {
			return nil
		}
		if err := p.signal(a.signal); err != nil {
			return fmt.Errorf("stop server: %w", err)
		}
		cancelled := ctx.Done()
		if i > 0 {
			cancelled = nil // the forced shutdowns are quick, so wait for them even if ctx has ended
		}
		timer := time.NewTimer(a.patience)
		select {
		case <-p.done:
		case <-cancelled:
		case <-timer.C:
		}
		timer.Stop()
	}
	if p.running() {
		return fmt.Errorf("stop server: process %d does not end", p.cmd.Process.Pid)
	}
	return nil
}

// command returns a Cmd that runs a server binary under the given account. That account must be able to enter the working directory, dir.
// The child gets its own process group, so that Ctrl-C in the terminal does not reach it.
func command(ctx context.Context, user account, dir, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Env = serverEnv(os.Environ())
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: user.credential()}
	cmd.WaitDelay = 5 * time.Second
	return cmd
}

// serverEnv returns environ without the variables that would change the server's behavior, such as PGPORT, PGDATA and the locale variables,
// and with LC_ALL=C added.
func serverEnv(environ []string) []string {
	kept := make([]string, 0, len(environ)+1)
	for _, entry := range environ {
		name, _, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, "PG") || strings.HasPrefix(name, "LC_") || strings.HasPrefix(name, "LANG") {
			continue
		}
		kept = append(kept, entry)
	}
	return append(kept, "LC_ALL=C")
}

// initdb creates a cluster in an empty directory that belongs to user.
func initdb(ctx context.Context, p Programs, user account, data string, extra ...string) error {
	args := []string{"-D", data, "-U", superuser, "-A", "trust", "-E", "UTF8", "--locale=C"}
	cmd := command(ctx, user, data, p.Path("initdb"), append(args, extra...)...)
	setParentDeathSignal(cmd.SysProcAttr, syscall.SIGKILL)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	proc, err := startProcess(cmd)
	if err != nil {
		return fmt.Errorf("initdb: %w", err)
	}
	<-proc.done
	if proc.err != nil {
		if ctx.Err() != nil {
			return fmt.Errorf("initdb: %w", context.Cause(ctx))
		}
		return fmt.Errorf("initdb: %w\n%s", proc.err, strings.TrimSpace(out.String()))
	}
	return nil
}

// logTail returns the last 30 lines of a server log, for an error message.
func logTail(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Sprintf("(server log: %v)", err)
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	if len(lines) > 30 {
		lines = lines[len(lines)-30:]
	}
	return "server log:\n  " + strings.Join(lines, "\n  ")
}
