//go:build unix

package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"syscall"
)

// guardScript is the shell script that the guard process runs. It keeps a list of process groups, which the worker updates through stdin.
// The line "+ ID" adds a group, and the line "- ID" removes it.
//
// When the worker exits for any reason, the script's stdin closes, and the script kills the groups on the list. The script ignores the
// signals that stop the worker, so that it outlives the worker. On Linux it also kills the processes with those groups' marks, for which
// its argument is firstMark. It makes several rounds, because one of them may be starting another.
const guardScript = `trap '' HUP INT TERM
while read -r what group; do
	if [ "$what" = + ]; then
		groups="$groups $group"
	else
		rest=
		for g in $groups; do [ "$g" = "$group" ] || rest="$rest $g"; done
		groups=$rest
	fi
done
for g in $groups; do kill -9 "-$g"; done
for g in $groups $groups $groups; do
	for file in $(grep -ls "^Max file locks  *$(($1 + g)) " /proc/[0-9]*/limits); do
		pid=${file#/proc/}
		kill -9 "${pid%/limits}"
	done
done
`

// guard is a helper process that kills a worker's commands and their children if the worker itself is killed.
type guard struct {
	cmd *exec.Cmd

	mu sync.Mutex
	in io.WriteCloser
}

func newGuard() (*guard, error) {
	cmd := exec.Command("sh", "-c", guardScript, "sh", strconv.FormatUint(firstMark, 10))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the guard: %w", err)
	}
	return &guard{cmd: cmd, in: in}, nil
}

func (g *guard) add(group int) error    { return g.send("+", group) }
func (g *guard) remove(group int) error { return g.send("-", group) }

func (g *guard) send(what string, group int) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, err := fmt.Fprintln(g.in, what, group); err != nil {
		return fmt.Errorf("tell the guard: %w", err)
	}
	return nil
}

func (g *guard) close() error { return errors.Join(g.in.Close(), g.cmd.Wait()) }

// gateScript waits for the worker to write a line to file descriptor 3, then runs the shell command in $1. If the worker dies first, the
// read fails and the command never runs.
const gateScript = `read -r go <&3 && exec 3<&- && exec sh -c "$1"`

// gatedShell returns a shell command that, once started, waits until the returned function open is called. The caller can thus register the
// command's process group with the guard before the command does anything.
//
// The command waits by reading from a pipe. After cmd.Start, the caller must call the returned function started, which closes this
// process's copy of the pipe's read end.
func gatedShell(ctx context.Context, command string) (cmd *exec.Cmd, started, open func() error, err error) {
	in, out, err := os.Pipe()
	if err != nil {
		return nil, nil, nil, fmt.Errorf("make the command's gate: %w", err)
	}
	cmd = exec.CommandContext(ctx, "sh", "-c", gateScript, "sh", command)
	cmd.ExtraFiles = []*os.File{in}
	open = func() error {
		_, err := fmt.Fprintln(out, "go")
		return errors.Join(err, out.Close())
	}
	return cmd, in.Close, open, nil
}
