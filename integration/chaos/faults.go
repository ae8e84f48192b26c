package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	faultKill      = "worker killed"
	faultStop      = "worker stopped past its lease"
	faultPause     = "worker stopped briefly"
	faultOverload  = "CPU overloaded"
	faultTerminate = "backend terminated"
	faultCut       = "connections cut"
	faultDelay     = "connections delayed"
	faultHole      = "connections blackholed"
	faultRestart   = "server restarted"
	faultFailover  = "failover"
	faultStall     = "machine or server stalled (not injected)"
)

// fault is an injected fault or an observed stall. scope names what it affected: one worker process ("w3.2"), a producer ("p1"), all the
// processes that run one after another as a given worker ("w3"), or everything ("").
type fault struct {
	kind, scope string
	from, to    time.Time
}

func (f fault) hits(process string) bool {
	return f.scope == "" || f.scope == process || strings.HasPrefix(process, f.scope+".")
}

// overlaps reports whether the fault was in effect at any time between from and to. A fault counts as in effect for one lease length after
// it ends.
func (f fault) overlaps(from, to time.Time) bool {
	return !f.from.After(to) && !f.to.Add(leaseLength).Before(from)
}

type faultLog struct {
	mu     sync.Mutex
	faults []fault
}

func (l *faultLog) add(f fault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.faults = append(l.faults, f)
}

func (l *faultLog) all() []fault {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.faults)
}

// schedule calls do n times, one after another, at random times in the period that starts at begin and lasts length. Each call injects a
// fault. An overdue call runs late and is never skipped.
func schedule(ctx context.Context, random *rand.Rand, begin time.Time, length time.Duration, n int, do func(random *rand.Rand) error) error {
	at := make([]time.Duration, n)
	for i := range at {
		// One fault in each of n equal intervals, so that they do not cluster.
		at[i] = time.Duration((float64(i) + random.Float64()) / float64(n) * float64(length))
	}
	for _, d := range at {
		if !sleep(ctx, time.Until(begin.Add(d))) {
			return nil
		}
		if err := do(random); err != nil {
			return err
		}
	}
	return nil
}

// pick reserves and returns a random supervisor that no other fault has reserved, waiting for one if necessary. The caller must free it.
func (c *orchestrator) pick(random *rand.Rand) *supervisor {
	for {
		if s := c.supervisors[random.IntN(len(c.supervisors))]; s.take() {
			return s
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// killWorker kills a random worker process with SIGKILL, records the fault, and starts a new process in its place.
func (c *orchestrator) killWorker(random *rand.Rand) error {
	s := c.pick(random)
	defer s.free()
	f := fault{kind: faultKill, scope: s.process.name, from: time.Now()}
	if err := s.process.kill(); err != nil {
		return fmt.Errorf("kill %s: %w", s.process.name, err)
	}
	f.to = time.Now()
	c.faults.add(f)
	return s.start()
}

// suspend stops a random worker process with SIGSTOP and passes the process's name to the callback whileStopped. When the callback returns,
// suspend resumes the process and records a fault of the given kind.
func (c *orchestrator) suspend(random *rand.Rand, kind string, whileStopped func(process string)) error {
	s := c.pick(random)
	defer s.free()
	f := fault{kind: kind, scope: s.process.name, from: time.Now()}
	if err := s.process.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return fmt.Errorf("stop %s: %w", s.process.name, err)
	}
	whileStopped(s.process.name)
	if err := s.process.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		return fmt.Errorf("continue %s: %w", s.process.name, err)
	}
	f.to = time.Now()
	c.faults.add(f)
	return nil
}

// stopWorker suspends a worker process until its lease has expired and all its tasks have been reclaimed.
func (c *orchestrator) stopWorker(ctx context.Context, random *rand.Rand) error {
	return c.suspend(random, faultStop, func(process string) {
		sleep(ctx, leaseLength+time.Duration(500+random.IntN(1500))*time.Millisecond)
		for waiting := time.Now(); ; {
			held, err := list[string](ctx, c.cluster.admin(), heldSQL, process) // fails while the server is down
			if err == nil && len(held) == 0 || !sleep(ctx, 100*time.Millisecond) {
				return
			}
			if time.Since(waiting) > progressTimeout {
				c.reportProblem("stopped worker %s still holds %q, %s after its lease (%v)", process, held, progressTimeout, err)
				return
			}
		}
	})
}

// pauseWorker suspends a worker process for much less than the length of its lease. Such a pause must not cause any task to run again.
func (c *orchestrator) pauseWorker(ctx context.Context, random *rand.Rand) error {
	return c.suspend(random, faultPause, func(string) { sleep(ctx, time.Duration(20+random.IntN(200))*time.Millisecond) })
}

// overload keeps every core busy with several processes, so that processes are descheduled at arbitrary instructions.
func (c *orchestrator) overload(ctx context.Context, random *rand.Rand) error {
	f := fault{kind: faultOverload, from: time.Now()}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(2000+random.IntN(2000))*time.Millisecond)
	defer cancel()
	burners := make([]*exec.Cmd, 3*runtime.NumCPU())
	for i := range burners {
		burners[i] = exec.CommandContext(ctx, "sh", "-c", `while kill -0 "$PPID"; do :; done`)
		if err := burners[i].Start(); err != nil {
			return fmt.Errorf("start a busy process: %w", err)
		}
	}
	for _, burner := range burners {
		if err := burner.Wait(); ctx.Err() == nil {
			return fmt.Errorf("a busy process ended early: %w", err)
		}
	}
	f.to = time.Now()
	c.faults.add(f)
	return nil
}

type backend struct {
	PID  int
	Name string
}

// terminate terminates a random backend of a worker or producer.
func (c *orchestrator) terminate(ctx context.Context, random *rand.Rand) error {
	for ctx.Err() == nil {
		admin := c.cluster.admin()
		backends, err := structs[backend](ctx, admin, backendsSQL)
		if err == nil && len(backends) > 0 {
			b := backends[random.IntN(len(backends))]
			var done bool
			f := fault{kind: faultTerminate, scope: b.Name, from: time.Now()}
			if done, err = one[bool](ctx, admin, terminateSQL, b.PID); err == nil && done {
				f.to = time.Now()
				c.faults.add(f)
				return nil
			}
		}
		// The server may be down, so try again.
		sleep(ctx, 100*time.Millisecond)
	}
	return nil
}
