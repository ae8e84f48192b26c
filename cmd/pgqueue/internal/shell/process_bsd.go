//go:build unix && !linux

package shell

import (
	"os"
	"syscall"
)

// newProcessGroup returns attributes that start a command in a new process group, so that Ctrl-C in the terminal does not reach it.
func newProcessGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func markCommand(*os.Process) error { return nil }

func (p processes) survivors() (inGroup bool, strays []int) {
	return syscall.Kill(-p.shell.Pid, 0) == nil, nil
}
