//go:build unix && !linux

package main

import "syscall"

// workerProcAttr puts a worker in its own process group. The worker still exits with the suite, because its stdin closes.
func workerProcAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
