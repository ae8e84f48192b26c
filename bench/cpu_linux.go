package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// tick is the unit of the CPU times in /proc/PID/stat (USER_HZ). It is the same on all architectures that Go supports.
const tick = 10 * time.Millisecond

// serverCPU reads the CPU time of a PostgreSQL server's processes: the postmaster and its children, both running and exited.
type serverCPU struct{ postmaster int }

func (s serverCPU) known() bool { return s.postmaster != 0 }

func cpuOf(postmaster int) (serverCPU, error) {
	s := serverCPU{postmaster}
	_, err := s.used()
	return s, err
}

// cpuOfParent returns a serverCPU for the postmaster, which it finds as the parent of the backend with the given PID. It returns the zero
// value if that PID is not a PostgreSQL process on this machine.
func cpuOfParent(backend int) (serverCPU, error) {
	stat, err := readStat(backend)
	if errors.Is(err, fs.ErrNotExist) || err == nil && stat.name != "postgres" {
		return serverCPU{}, nil // the server runs on another machine or in another PID namespace
	}
	if err != nil {
		return serverCPU{}, err
	}
	return cpuOf(stat.parent)
}

// used returns the server's total CPU time, or 0 if its processes are not known. If the postmaster reaps a child process while used is
// reading the CPU times, used reads them all again, because that child's time could have been missed or counted twice.
// On an overloaded server sessions can end all the time, so it accepts that error in the last try.
func (s serverCPU) used() (time.Duration, error) {
	if !s.known() {
		return 0, nil
	}
	const tries = 5
	for try := 1; ; try++ {
		before, err := readStat(s.postmaster)
		if err != nil {
			return 0, fmt.Errorf("CPU time of the server: %w", err)
		}
		liveCPU, err := s.liveCPU()
		if err != nil {
			return 0, err
		}
		after, err := readStat(s.postmaster)
		if err != nil {
			return 0, fmt.Errorf("CPU time of the server: %w", err)
		}
		if before.ended == after.ended || try == tries {
			return liveCPU + after.cpu + after.ended, nil
		}
	}
}

func (s serverCPU) liveCPU() (total time.Duration, err error) {
	found, err := children(s.postmaster)
	if err != nil {
		return 0, err
	}
	for pid, stat := range found {
		exact, err := readSchedstat(pid)
		switch {
		case err == nil:
			total += exact
		case isNotExist(err): // this kernel has no schedstat, or the process has just exited
			total += stat.cpu
		default:
			return 0, err
		}
	}
	return total, nil
}

// isNotExist reports whether an error from reading a process's files in /proc means that the process or the file does not exist.
func isNotExist(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH)
}

type procStat struct {
	name       string
	parent     int
	cpu, ended time.Duration
}

func readStat(pid int) (procStat, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return procStat{}, err
	}
	// The process name is in parentheses, and may itself contain parentheses.
	from, to := bytes.IndexByte(text, '('), bytes.LastIndexByte(text, ')')
	if from < 0 || to < from {
		return procStat{}, fmt.Errorf("/proc/%d/stat is not as expected", pid)
	}
	s := procStat{name: string(text[from+1 : to])}
	fields := strings.Fields(string(text[to+1:]))
	if len(fields) < 15 {
		return procStat{}, fmt.Errorf("/proc/%d/stat has only %d fields", pid, len(fields))
	}
	var numbers [5]int64
	// These are the indexes in fields of ppid, utime, stime, cutime and cstime; see proc(5).
	for i, field := range []int{1, 11, 12, 13, 14} {
		if numbers[i], err = strconv.ParseInt(fields[field], 10, 64); err != nil {
			return procStat{}, fmt.Errorf("/proc/%d/stat: %w", pid, err)
		}
	}
	s.parent = int(numbers[0])
	s.cpu = time.Duration(numbers[1]+numbers[2]) * tick
	s.ended = time.Duration(numbers[3]+numbers[4]) * tick
	return s, nil
}

// readSchedstat returns a process's CPU time from /proc/PID/schedstat, which counts nanoseconds instead of readStat's 10 ms ticks.
func readSchedstat(pid int) (time.Duration, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", pid))
	if err != nil {
		return 0, err
	}
	first, _, _ := strings.Cut(string(text), " ")
	n, err := strconv.ParseInt(first, 10, 64)
	return time.Duration(n), err
}

// cpuModel returns the name of this machine's processor, or "" if the kernel reports none, as on most ARM machines.
func cpuModel() (string, error) {
	text, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return "", err
	}
	return modelName(string(text)), nil
}

func modelName(cpuinfo string) string {
	for line := range strings.Lines(cpuinfo) {
		if name, value, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// memory returns the resident memory of this process and its peak, in bytes.
func memory() (now, peak int64, err error) { return memoryOf(os.Getpid()) }

func memoryOf(pid int) (now, peak int64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0, err
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		var to *int64
		switch fields[0] {
		case "VmRSS:":
			to = &now
		case "VmHWM:":
			to = &peak
		default:
			continue
		}
		if *to, err = strconv.ParseInt(fields[1], 10, 64); err != nil {
			return 0, 0, err
		}
		*to *= 1024
	}
	return now, peak, nil
}

// workerMemory returns the current and peak resident memory, in bytes, of the worker process with the given PID. If that process has a
// child, it returns the child's memory instead: for graphile-worker, a Node child does the work, and its parent only relays events.
func workerMemory(worker int) (now, peak int64, err error) {
	found, err := children(worker)
	if err != nil {
		return 0, 0, err
	}
	for child := range found {
		worker = child
	}
	return memoryOf(worker)
}

func children(parent int) (map[int]procStat, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	found := make(map[int]procStat)
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		stat, err := readStat(pid)
		if isNotExist(err) || err == nil && stat.parent != parent {
			continue
		}
		if err != nil {
			return nil, err
		}
		found[pid] = stat
	}
	return found, nil
}
