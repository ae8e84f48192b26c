//go:build unix && !linux

package devserver

import "syscall"

// setParentDeathSignal does nothing, because these systems have no parent-death signal. If the process that started a server is killed, the
// server therefore keeps running until the next StartTemporary removes its directory. That stops the server, because PostgreSQL checks its
// PID file every minute and exits if the file is gone.
func setParentDeathSignal(*syscall.SysProcAttr, syscall.Signal) {}
