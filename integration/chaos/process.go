package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// supervisor runs one of the suite's workers, as one process at a time. When that process is killed, its replacement gets a new name and
// connects through the same proxy.
type supervisor struct {
	name string
	url  string
	dir  string
	// orders makes the worker also handle the order and refund tasks of orders.go (see workerSpec.Orders).
	orders bool
	// onUnexpectedExit is called if a process exits unexpectedly.
	onUnexpectedExit func(error)

	mu         sync.Mutex
	busy       bool // a fault is in progress
	generation int
	process    *process
}

type process struct {
	name  string
	cmd   *exec.Cmd
	input io.WriteCloser // the worker's stdin; the worker exits when this pipe is closed, and so cannot outlive the suite
	ended chan struct{}
	err   error // set before ended is closed

	mu       sync.Mutex
	expected bool
}

func (s *supervisor) start() error {
	s.generation++
	name := fmt.Sprintf("%s.%d", s.name, s.generation)
	spec, err := json.Marshal(workerSpec{URL: s.url, Name: name, Journal: filepath.Join(s.dir, name+journalSuffix), Orders: s.orders})
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(s.dir, name+".log"))
	if err != nil {
		return err
	}
	p := &process{name: name, cmd: exec.Command(self), ended: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), workerEnv+"="+string(spec))
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.SysProcAttr = workerProcAttr()
	if p.input, err = p.cmd.StdinPipe(); err != nil {
		return errors.Join(err, log.Close())
	}
	started := make(chan error, 1)
	go func() {
		// On Linux, the kernel kills the worker when the thread that started it exits (see workerProcAttr). Stay on that thread until the
		// worker has ended, so that Go cannot end the thread earlier.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(p.ended)
		err := errors.Join(p.cmd.Start(), log.Close())
		started <- err
		if err != nil {
			return
		}
		p.err = p.cmd.Wait()
		if !p.isExpected() {
			s.onUnexpectedExit(fmt.Errorf("worker %s ended unasked: %w\n%s", name, p.err, tailOf(log.Name())))
		}
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("start worker %s: %w", name, err)
	}
	s.process = p
	return nil
}

func (p *process) isExpected() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.expected
}

func (p *process) expect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expected = true
}

func (p *process) kill() error {
	p.expect()
	if err := p.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-p.ended
	return nil
}

// drain sends SIGTERM and waits for the process to exit. If it does not exit in time, drain kills it and returns an error.
func (p *process) drain(timeout time.Duration) error {
	p.expect()
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return errors.Join(fmt.Errorf("worker %s: %w", p.name, err), p.kill())
	}
	select {
	case <-p.ended:
		if p.err != nil {
			return fmt.Errorf("worker %s did not end well when asked to: %w", p.name, p.err)
		}
		return nil
	case <-time.After(timeout):
		return errors.Join(fmt.Errorf("worker %s did not end in %s", p.name, timeout), p.kill())
	}
}

// take reserves the worker for a fault, and reports whether it was free.
func (s *supervisor) take() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.busy {
		return false
	}
	s.busy = true
	return true
}

func (s *supervisor) free() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = false
}

func tailOf(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-3000):])
}
