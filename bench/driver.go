package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"time"
)

// request is a line of JSON that tells a driver what to do. The driver answers with a reply, whose Done is as follows.
//
//	enqueue                 how many tasks it has created; they are numbered from First, and the number makes the active key
//	work                    how many handlers have run; the worker shuts down gracefully once the last has begun
//	wait                    how many of the tasks in IDs had the result "done"
//	cancel, discard, retry  how many tasks it has acted on; IDs are all tasks, and they have Status
//	count, list             how many of Count requests had an answer that matches the regular expression Expect
//	export                  how many tasks it has read
//	ready                   0, once the driver has started
type request struct {
	Action string   `json:"action"`
	Count  int      `json:"count"` // the tasks or requests that are measured
	First  int      `json:"first"`
	Batch  int      `json:"batch"`            // tasks per call; 1 for single enqueues
	Note   string   `json:"note"`             // pads the payloads
	Millis []int64  `json:"millis,omitempty"` // by task number, how long the handler sleeps; by default not at all
	Fail   bool     `json:"fail"`             // the tasks get one attempt, and their handlers fail
	Slots  int      `json:"slots"`
	Warm   int      `json:"warm"`  // the tasks that a worker starts before the measured ones
	Query  bool     `json:"query"` // the handlers make a query
	Status string   `json:"status"`
	IDs    []string `json:"ids,omitempty"`
	Expect string   `json:"expect"`
}

// reply is a driver's answer. A worker first sends one with only Warmed, at the end of its warm-up, and measures from then on.
type reply struct {
	Warmed  bool    `json:"warmed,omitempty"`
	Done    int     `json:"done"`
	Seconds float64 `json:"seconds"` // for a worker, until its last handler began
	CPU     float64 `json:"cpu"`     // in seconds
	Memory  int64   `json:"memory"`  // the peak in bytes, if the work was done by another process than the driver
}

// driver is a process that uses one interface of pgqueue, or of a peer, on a database of its own. It exits at the end of its input, and
// after any error.
type driver struct {
	*instance

	e       *env
	census  string // a query for the fields of type census
	cmd     *exec.Cmd
	in      io.WriteCloser
	replies chan reply
	warm    bool     // whether it has been measured
	stored  []string // the tasks that onlyReading keeps between rounds
}

func (d *driver) start(ctx context.Context) error {
	in, inErr := d.cmd.StdinPipe()
	out, outErr := d.cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, d.cmd.Start()); err != nil {
		return err
	}
	d.in, d.replies = in, make(chan reply, 2)
	go func() {
		defer close(d.replies)
		for lines, r := json.NewDecoder(out), (reply{}); lines.Decode(&r) == nil; r = (reply{}) {
			d.replies <- r
		}
	}()
	if err := d.do(ctx, request{Action: "ready"}, 0); err != nil {
		return errors.Join(err, d.stop())
	}
	return nil
}

// stop kills the process, which may be in the middle of a request.
func (d *driver) stop() error {
	err := d.cmd.Process.Kill()
	var killed *exec.ExitError
	if waitErr := d.cmd.Wait(); !errors.As(waitErr, &killed) {
		err = errors.Join(err, waitErr)
	}
	return err
}

// do sends a request, and returns an error unless the reply's Done is want.
func (d *driver) do(ctx context.Context, r request, want int) error {
	_, err := d.call(ctx, r, want, func(bool) error { return nil })
	return err
}

// call is like do, and returns the reply. Until then it calls observe every 50 ms, and when a worker has warmed up.
func (d *driver) call(ctx context.Context, r request, want int, observe func(warmed bool) error) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, cellTimeout)
	defer cancel()
	r.Note = jobNote()
	err := json.NewEncoder(d.in).Encode(r)
	for ticks := time.Tick(50 * time.Millisecond); err == nil; {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-ticks:
			err = observe(false)
		case answer, open := <-d.replies:
			switch {
			case !open:
				err = errors.New("the driver has ended, or printed something other than a reply")
			case answer.Warmed:
				err = observe(true)
			case answer.Done != want:
				err = fmt.Errorf("the driver has done %d instead of %d", answer.Done, want)
			default:
				return answer, nil
			}
		}
	}
	return reply{}, fmt.Errorf("%s: %w", r.Action, err)
}

// measure is like do, and returns the cost for each of r.Count.
func (d *driver) measure(ctx context.Context, r request, want int) (sample, error) {
	var before meter
	var firstXID, xid, peak int64
	observe := func(begin bool) (err error) {
		if begin {
			if before, err = d.e.read(ctx); err != nil {
				return err
			}
		}
		var connections int64
		err = d.e.admin.QueryRow(ctx, `select pg_snapshot_xmax(pg_current_snapshot())::text::bigint, count(*)
			from pg_stat_activity where datname = $1 and backend_type = 'client backend'`, d.database).Scan(&xid, &connections)
		if begin {
			firstXID, peak = xid, 0
		} else {
			peak = max(peak, connections)
		}
		return err
	}
	if err := observe(true); err != nil {
		return sample{}, err
	}
	answer, err := d.call(ctx, r, want, observe)
	if err != nil {
		return sample{}, err
	}
	d.warm = true
	s, err := d.e.since(ctx, before, r.Count, time.Duration(answer.Seconds*float64(time.Second)))
	if err = errors.Join(err, observe(false)); err == nil && answer.Memory == 0 {
		_, answer.Memory, err = workerMemory(d.cmd.Process.Pid)
	}
	n := float64(r.Count)
	s.ClientMicros = answer.CPU * 1e6 / n
	s.Extra = map[string]float64{"commits": float64(xid-firstXID) / n, "connections": float64(max(1, peak)), "client_mb": float64(answer.Memory) / 1e6}
	return s, err
}
