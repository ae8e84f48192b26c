package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

const (
	workers   = 6
	producers = 6
	cutters   = 2
	// progressTimeout is how long the suite waits without progress before it gives up.
	progressTimeout = 60 * time.Second
)

// round configures one pass through all phases.
type round struct {
	out   io.Writer
	seed  uint64 // seeds the random faults and requests
	plans []plan
	keep  bool

	// settings overrides server settings, and sabotage is SQL to run after migrating. Tests use them to break the queue and verify that the
	// suite detects it.
	settings map[string]string
	sabotage string
}

// orchestrator runs a round on a cluster of its own.
type orchestrator struct {
	round

	began   time.Time
	dir     string
	cluster *cluster
	proxies *proxies

	supervisors []*supervisor
	producers   []*producer
	cutters     []*cutter
	victims     []string // names of the proxies that network faults may hit
	ledger      *ledger
	faults      faultLog
	pending     atomic.Int64

	restarts    map[devserver.StopMode]int
	synchronous int // tasks created while the standby was synchronous
	checks      int
	last        verdict

	mu       sync.Mutex
	findings []string
}

// run runs all phases of a round and a final check. It returns an error if it could not complete them or if a check found problems. Even
// then, the summary lists the problems found so far.
func (r round) run(ctx context.Context) (s summary, err error) {
	c := &orchestrator{
		round: r, began: time.Now(), proxies: newProxies(), ledger: newLedger(), restarts: make(map[devserver.StopMode]int),
	}
	if c.dir, err = os.MkdirTemp("", "chaos-"); err != nil {
		return s, err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	defer func() {
		fail(nil)
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		err = errors.Join(err, c.close(closing))
		if c.keep || err != nil || len(c.findings) > 0 {
			fmt.Fprintf(c.out, "journals and logs of the workers are in %s\n", c.dir)
		} else {
			err = os.RemoveAll(c.dir)
		}
	}()
	if err := c.start(ctx, fail); err != nil {
		return c.summarize(), err
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	defer fail(nil)
	watching.Go(func() { c.heartbeat(ctx) })
	watching.Go(func() { c.watchConnecting(ctx) })
	watching.Go(func() { c.watchPending(ctx) })
	for i, p := range c.plans {
		if err := c.runPhase(ctx, i, p); err != nil {
			return c.summarize(), fmt.Errorf("phase %s: %w", p.name, cause(ctx, err))
		}
	}
	if err := c.drainWorkers(); err != nil {
		return c.summarize(), err
	}
	fmt.Fprintf(c.out, "%s  last check\n", c.elapsed())
	err = c.check(ctx)
	return c.summarize(), err
}

// cause returns the context's cause if the context has ended, since err is then only a consequence. Otherwise it returns err.
func cause(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (c *orchestrator) elapsed() string {
	return fmt.Sprintf("%4.0f s", time.Since(c.began).Seconds())
}

func (c *orchestrator) reportProblem(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.findings = append(c.findings, fmt.Sprintf(format, args...))
}

func (c *orchestrator) start(ctx context.Context, fail func(error)) (err error) {
	if c.cluster, err = startCluster(ctx, c.settings, c.sabotage); err != nil {
		return err
	}
	source := &requests{}
	for n := range producers + cutters {
		p, err := c.newProducer(ctx, fmt.Sprintf("p%d", n+1), source, uint64(n))
		if err != nil {
			return err
		}
		if n < producers {
			c.producers = append(c.producers, p)
			c.victims = append(c.victims, p.name)
		} else {
			c.cutters = append(c.cutters, &cutter{producer: *p, proxy: c.proxies.all[p.name], cluster: c.cluster})
		}
	}
	for n := range workers {
		s := &supervisor{name: fmt.Sprintf("w%d", n+1), dir: c.dir, onUnexpectedExit: func(err error) {
			c.reportProblem("%v", err)
			fail(err)
		}}
		if s.url, err = c.proxies.add(s.name, c.cluster.address()); err != nil {
			return err
		}
		if err := s.start(); err != nil {
			return err
		}
		c.supervisors = append(c.supervisors, s)
		c.victims = append(c.victims, s.name)
	}
	return nil
}

func (c *orchestrator) newProducer(ctx context.Context, name string, source *requests, number uint64) (*producer, error) {
	url, err := c.proxies.add(name, c.cluster.address())
	if err != nil {
		return nil, err
	}
	pool, err := connect(url, name, 2)
	if err != nil {
		return nil, err
	}
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	return &producer{
		name: name, pool: pool, client: client, ledger: c.ledger, source: source,
		random: rand.New(rand.NewPCG(c.seed, 1<<32|number)),
	}, err
}

// heartbeat writes to the server continuously, bypassing the proxies. It records a stall when the server is slow to respond, which can
// happen without any injected fault.
func (c *orchestrator) heartbeat(ctx context.Context) {
	for last := time.Now(); sleep(ctx, 100*time.Millisecond); {
		beating, cancel := context.WithTimeout(ctx, progressTimeout)
		_, err := c.cluster.admin().Exec(beating, heartbeatSQL)
		cancel()
		if now := time.Now(); err == nil {
			if now.Sub(last) > stallThreshold+100*time.Millisecond {
				c.faults.add(fault{kind: faultStall, from: last, to: now})
			}
			last = now
		}
	}
}

// watchConnecting repeatedly opens a session, and records a stall if connecting and running the first query is slow. On a busy machine, new
// sessions become slow long before established ones do, and that delays a new worker's first heartbeat.
func (c *orchestrator) watchConnecting(ctx context.Context) {
	for sleep(ctx, 500*time.Millisecond) {
		start := time.Now()
		conn, err := pgx.ConnectConfig(ctx, c.cluster.admin().Config().ConnConfig)
		if err != nil {
			continue // the server is down, which is recorded as a separate fault
		}
		_, err = conn.Exec(ctx, firstCallSQL)
		if errors.Join(err, conn.Close(ctx)) == nil && time.Since(start) > stallThreshold {
			c.faults.add(fault{kind: faultStall, from: start, to: time.Now()})
		}
	}
}

func (c *orchestrator) watchPending(ctx context.Context) {
	for sleep(ctx, 300*time.Millisecond) {
		if n, err := one[int64](ctx, c.cluster.admin(), pendingSQL); err == nil {
			c.pending.Store(n)
		}
	}
}

// drainWorkers shuts down all workers gracefully.
func (c *orchestrator) drainWorkers() error {
	failed := make([]error, len(c.supervisors))
	var all sync.WaitGroup
	for i, s := range c.supervisors {
		all.Go(func() { failed[i] = s.process.drain(progressTimeout) })
	}
	all.Wait()
	return errors.Join(failed...)
}

func (c *orchestrator) close(ctx context.Context) error {
	var errs []error
	for _, s := range c.supervisors {
		select {
		case <-s.process.ended:
		default:
			errs = append(errs, s.process.cmd.Process.Signal(syscall.SIGCONT), s.process.kill())
		}
	}
	for _, p := range c.producers {
		p.pool.Close()
	}
	for _, k := range c.cutters {
		k.pool.Close()
	}
	c.proxies.close()
	if c.cluster != nil {
		if logs, err := c.cluster.log(); err == nil {
			for i, text := range logs {
				errs = append(errs, os.WriteFile(filepath.Join(c.dir, fmt.Sprintf("server-%d.log", i+1)), []byte(text), 0o600))
			}
		}
		errs = append(errs, c.cluster.close(ctx))
	}
	errs = slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, os.ErrProcessDone) })
	return errors.Join(errs...)
}
