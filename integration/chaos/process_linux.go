package main

import "syscall"

// workerProcAttr puts a worker in its own process group, and makes the kernel kill it when the suite exits, even if it is suspended.
func workerProcAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
