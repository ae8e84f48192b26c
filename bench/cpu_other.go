//go:build !linux

package main

import (
	"runtime"
	"time"
)

// serverCPU is a stub that reports no CPU time, because the server's CPU time can be measured only on Linux.
type serverCPU struct{}

func (serverCPU) known() bool                  { return false }
func (serverCPU) used() (time.Duration, error) { return 0, nil }
func cpuOf(int) (serverCPU, error)             { return serverCPU{}, nil }
func cpuOfParent(int) (serverCPU, error)       { return serverCPU{}, nil }

// cpuModel returns "", because the processor's name is read only on Linux.
func cpuModel() (string, error) { return "", nil }

// memory approximates the resident memory and its peak by what the Go runtime has obtained from the system.
func memory() (now, peak int64, err error) {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.Sys - m.HeapReleased), int64(m.Sys), nil
}

// workerMemory returns zeros, because another process's memory can be measured only on Linux.
func workerMemory(int) (now, peak int64, err error) { return 0, 0, nil }

// memoryOf returns zeros for the same reason.
func memoryOf(int) (now, peak int64, err error) { return 0, 0, nil }
