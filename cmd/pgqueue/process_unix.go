//go:build unix

package main

import (
	"errors"
	"os"
	"syscall"
)

// signalGroup signals a process's whole group. It returns os.ErrProcessDone if the group no longer exists.
func signalGroup(p *os.Process, s syscall.Signal) error {
	err := syscall.Kill(-p.Pid, s)
	if errors.Is(err, syscall.ESRCH) {
		return os.ErrProcessDone
	}
	return err
}
