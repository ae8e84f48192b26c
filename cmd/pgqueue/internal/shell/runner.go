// Package shell runs the shell commands of pgqueue work, and ends the processes that they leave behind, even if the worker is killed.
package shell

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	// killGrace is the time between the SIGTERM and the SIGKILL that stop a command. During shutdown, a worker waits 5 s for cancelled
	// handlers and then gives up its lease. killGrace is shorter than that, so that no command outlives the lease.
	killGrace         = 4 * time.Second
	killWait          = 500 * time.Millisecond // for killed processes to end
	groupPollInterval = 20 * time.Millisecond
)

type task = pgqueue.Task[json.RawMessage]

// Config describes the commands of a Runner.
type Config struct {
	// Command is the argument of sh -c.
	Command string
	// Environment is the base environment of the commands, without the task's variables.
	Environment []string
	// KillDaemons also kills the processes that have started a session of their own, when a command exits by itself.
	KillDaemons bool
	Logger      *slog.Logger
}

// Runner runs a shell command for each task. It is safe for concurrent use.
type Runner struct {
	config   Config
	guard    *guard
	unmarked sync.Once
}

// NewRunner starts a Runner's guard process. The caller must call Close.
func NewRunner(config Config) (*Runner, error) {
	g, err := newGuard()
	if err != nil {
		return nil, err
	}
	return &Runner{config: config, guard: g}, nil
}

// Close ends the guard process, which kills any command that is still running.
func (r *Runner) Close() error { return r.guard.close() }

// Run runs the shell command for a task, then kills anything that it left running.
func (r *Runner) Run(ctx context.Context, t *task, stdout, stderr io.Writer) (*os.ProcessState, error) {
	cmd, started, open, err := gatedShell(ctx, r.config.Command)
	if err != nil {
		return nil, err
	}
	r.attach(cmd, t, stdout, stderr)
	cmd.SysProcAttr = newProcessGroup()
	stopped := make(chan time.Time, 1)
	cmd.Cancel = func() error {
		stopped <- time.Now()
		return processes{shell: cmd.Process}.signal(syscall.SIGTERM)
	}
	cmd.WaitDelay = killGrace
	if err := r.startGuarded(cmd, t, started, open); err != nil {
		return nil, err
	}
	err = cmd.Wait()
	left := processes{shell: cmd.Process}
	select {
	case at := <-stopped:
		for left.alive() && time.Since(at) < killGrace {
			time.Sleep(groupPollInterval)
		}
		if ctx.Err() == err { //nolint:errorlint // Wait returns exactly ctx.Err() if the command exited with 0 after SIGTERM
			err = errors.New("the command was stopped")
		}
	default:
		left.spareDaemons = !r.config.KillDaemons
	}
	if killErr := left.kill(); killErr != nil {
		r.config.Logger.Warn("the command's child processes did not exit", "task", t.ID, "error", killErr)
	}
	if err := r.guard.remove(cmd.Process.Pid); err != nil {
		r.config.Logger.Warn("guard", "error", err)
	}
	if errors.Is(err, exec.ErrWaitDelay) && ctx.Err() == nil {
		err = nil // the command succeeded, but a child process kept its stderr open
	}
	return cmd.ProcessState, err
}

// processes are a command's shell and its descendants.
type processes struct {
	shell *os.Process
	// spareDaemons leaves out those that have started a session of their own.
	spareDaemons bool
}

// kill kills what is left of a command. It repeats that, because a process outside the group may just have started another.
func (p processes) kill() error {
	for start := time.Now(); time.Since(start) < killWait; time.Sleep(groupPollInterval) {
		err := p.signal(syscall.SIGKILL)
		if errors.Is(err, os.ErrProcessDone) {
			return nil
		} else if err != nil || !p.alive() {
			return err
		}
	}
	return errors.New("still running after SIGKILL")
}

// attach gives a command the task's environment variables, its payload on stdin, and its output streams.
func (r *Runner) attach(cmd *exec.Cmd, t *task, stdout, stderr io.Writer) {
	cmd.Env = append(slices.Clip(r.config.Environment),
		"PGQUEUE_TASK_ID="+t.ID.String(),
		"PGQUEUE_TASK_NAME="+t.Name,
		"PGQUEUE_QUEUE="+t.Queue,
		fmt.Sprintf("PGQUEUE_ATTEMPT=%d", t.Attempt),
		fmt.Sprintf("PGQUEUE_MAX_ATTEMPTS=%d", t.MaxAttempts),
		fmt.Sprintf("PGQUEUE_LEASE_NUMBER=%d", t.LeaseNumber),
		"PGQUEUE_METADATA="+string(t.Metadata),
	)
	cmd.Stdin = bytes.NewReader(t.Payload)
	cmd.Stdout, cmd.Stderr = stdout, stderr
}

// startGuarded starts cmd and registers its process group with r.guard, the helper process that kills the commands if this worker is
// killed. The parameters cmd, started and open are the results of gatedShell. Once started, cmd waits until open() is called. startGuarded
// calls open() only after the registration, so that the command never runs without the guard.
func (r *Runner) startGuarded(cmd *exec.Cmd, t *task, started, open func() error) error {
	err := cmd.Start()
	if closeErr := started(); closeErr != nil {
		r.config.Logger.Warn("the command's gate", "error", closeErr)
	}
	if err != nil {
		_ = open() // The command did not start, so this call only closes the pipe that gatedShell created.
		if errors.Is(err, syscall.E2BIG) {
			return fmt.Errorf("the metadata has %d bytes, too many for an environment variable: %w", len(t.Metadata), err)
		}
		return fmt.Errorf("start the command: %w", err)
	}
	if err := markCommand(cmd.Process); err != nil {
		r.unmarked.Do(func() {
			r.config.Logger.Warn("processes that leave a command's process group may keep running", "error", err)
		})
	}
	if err := r.guard.add(cmd.Process.Pid); err != nil {
		r.config.Logger.Warn("the command may keep running if this worker is killed", "task", t.ID, "error", err)
	}
	if err := open(); err != nil && !errors.Is(err, syscall.EPIPE) { // EPIPE: the command was stopped while it waited for open
		r.config.Logger.Warn("the command's gate", "error", err)
	}
	return nil
}
