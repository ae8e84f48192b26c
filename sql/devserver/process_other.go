//go:build unix && !linux

package devserver

import "syscall"

// setParentDeathSignal does nothing, because these systems have no parent-death signal. A server left behind by a killed process checks its
// PID file every minute, so it exits within a minute after the next StartTemporary removes its directory.
func setParentDeathSignal(*syscall.SysProcAttr, syscall.Signal) {}
