//go:build !unix

package integration_test

import (
	"errors"
	"syscall"
)

func processGroup(bool) *syscall.SysProcAttr { return nil }

func signalPID(int, syscall.Signal) error { return errors.ErrUnsupported }
