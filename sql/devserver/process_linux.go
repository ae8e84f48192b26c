package devserver

import "syscall"

// setParentDeathSignal makes the kernel signal the child when the thread that started it exits, even after a SIGKILL of this process.
// Switching the user clears that setting, but Go applies it after the switch.
func setParentDeathSignal(attr *syscall.SysProcAttr, signal syscall.Signal) { attr.Pdeathsig = signal }
