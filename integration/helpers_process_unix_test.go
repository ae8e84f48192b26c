//go:build unix

package integration_test

import "syscall"

func processGroup(own bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: own} }

// signalPID signals a process, or a process group if pid is negative.
func signalPID(pid int, signal syscall.Signal) error { return syscall.Kill(pid, signal) }
