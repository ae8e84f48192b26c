package devserver

import "syscall"

// setParentDeathSignal makes the kernel signal the child when the thread that started it exits, even if this process is killed with
// SIGKILL. It also works for a child that runs as another user: changing the user ID clears the parent-death signal, but Go sets the signal
// after that change.
func setParentDeathSignal(attr *syscall.SysProcAttr, signal syscall.Signal) { attr.Pdeathsig = signal }
