//go:build !unix

package shell

import (
	"os"
	"syscall"
)

func newProcessGroup() *syscall.SysProcAttr { return nil }

// signal kills only the shell itself, because this platform has neither signals nor process groups.
func (p processes) signal(syscall.Signal) error { return p.shell.Kill() }

func markCommand(*os.Process) error { return nil }

func (processes) alive() bool { return false }
