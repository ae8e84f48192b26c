//go:build !unix

package main

import (
	"context"
	"os/exec"
)

// guard does nothing on this platform, which has no process groups.
type guard struct{}

func newGuard() (*guard, error) { return &guard{}, nil }
func (*guard) add(int) error    { return nil }
func (*guard) remove(int) error { return nil }
func (*guard) close() error     { return nil }

// gatedShell returns a shell command that starts immediately, because there is no guard to wait for.
func gatedShell(ctx context.Context, command string) (cmd *exec.Cmd, started, open func() error, err error) {
	nothing := func() error { return nil }
	return exec.CommandContext(ctx, "sh", "-c", command), nothing, nothing, nil
}
