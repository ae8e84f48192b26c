package main

import "syscall"

// workerProcAttr puts a worker in its own process group, and makes the kernel kill the worker when the suite exits. That works even if the
// worker is suspended.
func workerProcAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
