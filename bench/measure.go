package main

import (
	"context"
	"fmt"
	"runtime"
	"syscall"
	"time"
)

// sample is the result of one measurement of a system or configuration (see variant). Fields that could not be measured are nil.
type sample struct {
	Tasks        int                `json:"tasks"`
	Seconds      float64            `json:"seconds"`
	Rate         float64            `json:"tasks_per_second"`
	WALBytes     float64            `json:"wal_bytes_per_task"`
	ServerMicros *float64           `json:"server_cpu_us_per_task,omitempty"`
	ClientMicros float64            `json:"client_cpu_us_per_task"`
	Extra        map[string]float64 `json:"extra,omitempty"`
	Windows      []float64          `json:"windows_tasks_per_second,omitempty"` // the rate in each of consecutive intervals
	Timeline     []point            `json:"timeline,omitempty"`
}

// meter is a reading of the WAL position and of the CPU time of the server and this process.
type meter struct {
	at     time.Time
	wal    int64
	server time.Duration
	client time.Duration
}

func (e *env) read(ctx context.Context) (m meter, err error) {
	err = e.admin.QueryRow(ctx, "select (pg_current_wal_insert_lsn() - '0/0')::bigint").Scan(&m.wal)
	if err != nil {
		return m, fmt.Errorf("read the WAL position: %w", err)
	}
	if m.server, err = e.cpu.used(); err != nil {
		return m, err
	}
	m.client, err = clientCPU()
	m.at = time.Now()
	return m, err
}

// since takes a new meter reading, and returns a sample for the work done since the reading passed as "before". The sample's rate is the
// number of tasks divided by the duration "took". Its WAL bytes and CPU times are the differences between the two readings, divided by the
// number of tasks.
func (e *env) since(ctx context.Context, before meter, tasks int, took time.Duration) (sample, error) {
	after, err := e.read(ctx)
	if err != nil {
		return sample{}, err
	}
	return e.between(before, after, tasks, took)
}

// between is like since, for the work done between two readings.
func (e *env) between(before, after meter, tasks int, took time.Duration) (sample, error) {
	if tasks == 0 || took <= 0 {
		return sample{}, fmt.Errorf("%d tasks in %v: nothing was measured", tasks, took)
	}
	n := float64(tasks)
	s := sample{
		Tasks: tasks, Seconds: took.Seconds(), Rate: n / took.Seconds(),
		WALBytes: float64(after.wal-before.wal) / n, ClientMicros: micros(after.client-before.client) / n,
	}
	if e.cpu.known() {
		used := micros(after.server-before.server) / n
		s.ServerMicros = &used
	}
	return s, nil
}

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// clientCPU is the CPU time of this process.
func clientCPU() (time.Duration, error) { return usedCPU(syscall.RUSAGE_SELF) }

// childrenCPU is the CPU time of the child processes that have ended.
func childrenCPU() (time.Duration, error) { return usedCPU(syscall.RUSAGE_CHILDREN) }

func usedCPU(who int) (time.Duration, error) {
	var u syscall.Rusage
	if err := syscall.Getrusage(who, &u); err != nil {
		return 0, fmt.Errorf("getrusage: %w", err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), nil
}

func cores() int { return runtime.NumCPU() }
