package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// language is that of a fleet's workers. Go's run in this process, and each of the others is a process of its own.
type language string

const (
	goWorkers     language = "Go"
	pythonWorkers language = "Python"
	nodeWorkers   language = "Node"
)

var (
	//go:embed busy_fleet.py
	pythonFleetProgram string
	//go:embed busy_fleet.mjs
	nodeFleetProgram []byte
)

func python() string { return cmp.Or(os.Getenv("PGQUEUE_TEST_PYTHON"), "python3") }

// canRun reports whether this machine can run workers in the language, and prints why not.
func (e *env) canRun(l language) bool {
	if l == pythonWorkers && exec.Command(python(), "-c", "import psycopg2").Run() != nil {
		fmt.Fprintf(os.Stderr, "bench: Python is left out: %s cannot import psycopg2; set PGQUEUE_TEST_PYTHON, or run bench/busy-fleet\n", python())
		return false
	}
	return l != nodeWorkers || e.node()
}

// work runs one of the fleet's workers until ctx ends. Only those in Go call started.
func (f busyFleet) work(ctx context.Context, url string, slots int, started func(wait time.Duration)) error {
	if f.river != nil {
		return workTimedJobs(ctx, url, *f.river, slots, started)
	}
	switch f.language {
	case pythonWorkers:
		return workInProcess(ctx, url, "../clients/python", python(), "-c", pythonFleetProgram, strconv.Itoa(slots))
	case nodeWorkers:
		program, err := saveNodeProgram(nodeFleetProgram)
		if err != nil {
			return err
		}
		return errors.Join(workInProcess(ctx, url, "", "node", program, strconv.Itoa(slots)), os.RemoveAll(filepath.Dir(program)))
	}
	return f.tasks.work(ctx, url, slots, started)
}

// workInProcess runs a worker's command in the given folder, and shuts it down gracefully when ctx ends.
func workInProcess(ctx context.Context, url, folder, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Stderr = folder, os.Stderr
	cmd.Env = append(os.Environ(), "DATABASE_URL="+url)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	// Run returns the context's error if the process exits with status 0 after the signal.
	if err := cmd.Run(); !errors.Is(err, context.Canceled) {
		return errors.Join(errors.New("a worker ended"), err)
	}
	return nil
}
