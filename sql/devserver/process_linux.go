package devserver

import "syscall"

// setParentDeathSignal makes the kernel signal the child when the thread that started it exits, even after a SIGKILL of this process. It
// also works for a child that runs as another user: changing the user ID clears the setting, but Go applies the setting afterward.
func setParentDeathSignal(attr *syscall.SysProcAttr, signal syscall.Signal) { attr.Pdeathsig = signal }
