//go:build !unix

package main

import (
	"context"
	"os/exec"
)

// guard is a stub for platforms without process groups. On Unix, it kills the worker's shell commands if the worker is killed.
type guard struct{}

func newGuard() (*guard, error) { return &guard{}, nil }
func (*guard) add(int) error    { return nil }
func (*guard) remove(int) error { return nil }
func (*guard) close() error     { return nil }

// gatedShell returns a command that runs the given text with sh. Unlike the Unix version, the command does not wait for a call of open once
// it is started, and the functions started and open do nothing.
func gatedShell(ctx context.Context, command string) (cmd *exec.Cmd, started, open func() error, err error) {
	nothing := func() error { return nil }
	return exec.CommandContext(ctx, "sh", "-c", command), nothing, nothing, nil
}
