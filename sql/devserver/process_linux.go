package devserver

import "syscall"

// setParentDeathSignal makes the kernel signal the child when the thread that started it exits, even after a SIGKILL of this process. Go
// sets this after switching the user, which would otherwise clear it.
func setParentDeathSignal(attr *syscall.SysProcAttr, signal syscall.Signal) { attr.Pdeathsig = signal }
