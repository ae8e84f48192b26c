//go:build unix && !linux

package devserver

import "syscall"

// setParentDeathSignal does nothing, because these systems have no parent-death signal. A killed process therefore leaves its server
// running until the next StartTemporary removes that server's directory. PostgreSQL checks its PID file every minute, and exits if the file
// is gone.
func setParentDeathSignal(*syscall.SysProcAttr, syscall.Signal) {}
