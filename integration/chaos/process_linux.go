package main

import "syscall"

// dieWithUs puts a worker in its own process group, and makes the kernel kill it when the suite exits, even if it is suspended.
func dieWithUs() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
