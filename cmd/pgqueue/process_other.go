//go:build !unix

package main

import (
	"os"
	"syscall"
)

func newProcessGroup() *syscall.SysProcAttr { return nil }

// signalGroup kills only the process itself, because this platform has neither signals nor process groups.
func signalGroup(p *os.Process, _ syscall.Signal) error { return p.Kill() }

func groupAlive(*os.Process) bool { return false }
