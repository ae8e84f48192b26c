//go:build unix && !linux

package main

import "syscall"

// workerProcAttr puts a worker in its own process group. Unlike on Linux, it does not ask the kernel to kill the worker when the suite
// exits. The worker exits by itself then, because its stdin is closed.
func workerProcAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
