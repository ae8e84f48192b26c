//go:build !unix

package shell

import (
	"context"
	"os/exec"
)

// guard is a stub that does nothing, for platforms without process groups. The Unix version kills the worker's shell commands if the worker
// is killed.
type guard struct{}

func newGuard() (*guard, error) { return &guard{}, nil }
func (*guard) add(int) error    { return nil }
func (*guard) remove(int) error { return nil }
func (*guard) close() error     { return nil }

// gatedShell returns a command that runs the given text with sh. In the Unix version, the started command waits until open is called. Here
// it runs immediately, and the returned functions started and open do nothing.
func gatedShell(ctx context.Context, command string) (cmd *exec.Cmd, started, open func() error, err error) {
	nothing := func() error { return nil }
	return exec.CommandContext(ctx, "sh", "-c", command), nothing, nothing, nil
}
