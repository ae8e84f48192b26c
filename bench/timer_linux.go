package main

import (
	"os"
	"syscall"
	"time"
	"unsafe"
)

// fineTimer is a timerfd. It sleeps more precisely than time.Sleep, which on Linux can be a millisecond late.
type fineTimer struct {
	fd   uintptr
	file *os.File
}

func newFineTimer() (fineTimer, error) {
	const clockMonotonic = 1
	fd, _, errno := syscall.Syscall(syscall.SYS_TIMERFD_CREATE, clockMonotonic, syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if errno != 0 {
		return fineTimer{}, os.NewSyscallError("timerfd_create", errno)
	}
	return fineTimer{fd, os.NewFile(fd, "timer")}, nil
}

func (t fineTimer) sleep(d time.Duration) error {
	if d <= 0 {
		return nil
	}
	setting := struct{ interval, value syscall.Timespec }{value: syscall.NsecToTimespec(d.Nanoseconds())}
	if _, _, errno := syscall.Syscall6(syscall.SYS_TIMERFD_SETTIME, t.fd, 0, uintptr(unsafe.Pointer(&setting)), 0, 0, 0); errno != 0 {
		return os.NewSyscallError("timerfd_settime", errno)
	}
	var expirations [8]byte
	_, err := t.file.Read(expirations[:])
	return err
}

func (t fineTimer) close() { _ = t.file.Close() }
