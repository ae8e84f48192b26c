package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

// workerProcess is a child process that runs this same binary as the worker for one measurement.
type workerProcess struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	events *bufio.Scanner
	stderr bytes.Buffer
	marks  []event
	cancel context.CancelFunc
	// observe, if set, is called with every event. Otherwise the mark events are collected in the field marks.
	observe func(event)
}

// cellTimeout is how long a worker may run beyond a measurement's planned length, so that tasks that never finish cannot hang the
// benchmark.
const cellTimeout = 10 * time.Minute

// startWorker starts a worker process and waits until it has warmed up. The warm-up tasks must already be enqueued.
func startWorker(ctx context.Context, spec workerSpec) (*workerProcess, error) {
	text, err := json.Marshal(spec)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, spec.Length+cellTimeout)
	w := &workerProcess{cmd: exec.CommandContext(ctx, self), cancel: cancel}
	// Pass the spec in the environment. Its URL may contain a password, which ps would show if the spec were a command-line argument.
	w.cmd.Env = append(os.Environ(), workerEnv+"="+string(text))
	w.cmd.Stderr = &w.stderr
	var inErr, outErr error
	var out io.Reader
	w.in, inErr = w.cmd.StdinPipe()
	out, outErr = w.cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		cancel()
		return nil, err
	}
	w.events = bufio.NewScanner(out)
	if err := w.cmd.Start(); err != nil {
		cancel()
		return nil, err
	}
	if _, err := w.await(eventReady, 0); err != nil {
		return nil, err
	}
	return w, nil
}

// await reads events until it gets one of the given kind that reports at least the given number of tasks.
func (w *workerProcess) await(kind string, tasks int) (event, error) {
	for w.events.Scan() {
		var e event
		if err := json.Unmarshal(w.events.Bytes(), &e); err != nil {
			return e, w.killWithError(fmt.Errorf("worker says %q: %w", w.events.Text(), err))
		}
		if w.observe != nil {
			w.observe(e)
		} else if e.Event == eventMark {
			w.marks = append(w.marks, e)
		}
		if e.Event == kind && e.Tasks >= tasks {
			return e, nil
		}
	}
	return event{}, w.killWithError(errors.Join(fmt.Errorf("the worker ended before it said %q", kind), w.events.Err()))
}

// killWithError kills the worker process, waits for it to exit, and returns err joined with what the process wrote to stderr.
func (w *workerProcess) killWithError(err error) error {
	defer w.cancel()
	killErr := w.cmd.Process.Kill()
	if errors.Is(killErr, os.ErrProcessDone) {
		killErr = nil
	}
	waitErr := w.cmd.Wait()
	return errors.Join(err, killErr, waitErr, errors.New(w.stderr.String()))
}

// begin signals the worker process to start running tasks. The process waits for this signal after its warm-up.
func (w *workerProcess) begin() error {
	_, err := io.WriteString(w.in, "go\n")
	return err
}

// end shuts the worker down gracefully and returns its final event.
func (w *workerProcess) end() (event, error) {
	if err := w.in.Close(); err != nil {
		return event{}, w.killWithError(err)
	}
	return w.wait()
}

// wait waits for the worker process to exit, and returns its final event.
func (w *workerProcess) wait() (event, error) {
	last, err := w.await(eventEnd, 0)
	if err != nil {
		return last, err
	}
	defer w.cancel()
	if err := w.cmd.Wait(); err != nil {
		return last, errors.Join(err, errors.New(w.stderr.String()))
	}
	if w.stderr.Len() > 0 {
		fmt.Fprint(os.Stderr, w.stderr.String())
	}
	return last, nil
}

// between returns how long the worker took to start the given number of tasks. For example, between(1000) is the time from the first task's
// start to the 1000th task's start. It returns an error unless the worker has reported both starts in mark events.
func (w *workerProcess) between(tasks int) (time.Duration, error) {
	var first, last int64
	for _, m := range w.marks {
		switch m.Tasks {
		case 1:
			first = m.At
		case tasks:
			last = m.At
		}
	}
	if first == 0 || last == 0 {
		return 0, fmt.Errorf("the worker did not report tasks 1 and %d", tasks)
	}
	return time.Duration(last - first), nil
}

// windows returns the worker's rate, in tasks per second, over each consecutive block of tasks that it started. size is the number of tasks
// per block, and total is the number of tasks to cover.
func (w *workerProcess) windows(size, total int) ([]float64, error) {
	var rates []float64
	var before time.Duration
	for n := size; n <= total; n += size {
		until, err := w.between(n)
		if err != nil {
			return nil, err
		}
		rates = append(rates, float64(size)/(until-before).Seconds())
		before = until
	}
	return rates, nil
}
