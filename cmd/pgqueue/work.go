package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/cmd/pgqueue/internal/shell"
	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/pgqueue"
)

type workOptions struct {
	queues, env                         []string
	command, listenURL, address         string
	concurrency                         int
	drain, result, noPrefetch, noListen bool
	killDaemons                         bool
	lease, poll, reap, drainTimeout     duration
}

const workHelp = `Claims tasks and runs sh -c COMMAND for each, with the payload on stdin and
these environment variables:

  PGQUEUE_TASK_ID  PGQUEUE_TASK_NAME  PGQUEUE_QUEUE  PGQUEUE_METADATA
  PGQUEUE_ATTEMPT  PGQUEUE_MAX_ATTEMPTS  PGQUEUE_LEASE_NUMBER  PGQUEUE_NAMESPACE

The command inherits the worker's environment, except for
the variables ` + databaseEnv + `, ` + tokenEnv + `
and PostgreSQL's client variables (PGHOST, PGPASSWORD and so on). Use --env to
pass one through, for example to enqueue more tasks.

The exit code determines the outcome:

  0      success; with --result, stdout is stored if it is JSON, and the task is
         discarded if that JSON cannot be stored, as when it exceeds 1 MiB
  100    the task is discarded, even if it has attempts left
  other  failure (including 75, EX_TEMPFAIL); the end of stderr is stored as the
         error, and the task is retried with backoff if it has attempts left

The first Ctrl-C or SIGTERM starts a graceful shutdown: the worker stops
claiming, and running commands have --drain-timeout to finish. A second signal
stops them and returns their tasks to the queue. To stop a command, including on
timeout or cancellation, the worker sends SIGTERM to all its processes and
SIGKILL 4 s later. Processes left after it exits are also killed. On Linux that
includes those that have left its process group. A daemon, which has its own
session, outlives a command that exits by itself unless --kill-daemons is set.
One started with "prlimit --locks=unlimited setsid" always survives.

After a signal, the worker exits with 0 if every running command could finish.
If the worker is killed, so are its commands. Other workers reclaim its tasks
when its lease expires.

With --drain, the worker also reclaims the tasks of dead workers, runs due
schedules, archives and prunes, so it can be a queue's only worker.

Delivery is at least once, so commands must be idempotent. PGQUEUE_LEASE_NUMBER
increases with every run of a task.`

func newWorkCommand(a *app) *cobra.Command {
	o := workOptions{
		lease: duration(30 * time.Second), poll: duration(time.Second), reap: duration(5 * time.Second), drainTimeout: duration(20 * time.Second),
	}
	cmd := &cobra.Command{
		Use:   "work --exec COMMAND",
		Short: "Run a shell command for each task",
		Long:  workHelp,
		Example: `  pgqueue work --exec 'jq .'
  pgqueue work --queue mail --queue bulk --concurrency 4 --exec './send-mail'
  pgqueue work --env DATABASE_URL --exec './import && pgqueue enqueue report'
  pgqueue work --exec 'curl -fsS --json @- https://example.com/hook' --drain`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.check(); err != nil {
				return err
			}
			listen, err := o.listenConfig()
			if err != nil {
				return err
			}
			if _, err := exec.LookPath("sh"); err != nil {
				return fmt.Errorf("commands run through sh: %w", err)
			}
			a.concurrency = o.concurrency
			err = a.untilStopped(cmd.Context(), func(c *pgqueue.Client) error { return a.work(cmd.Context(), c, o, listen) })
			return withGrantHint(err, "grant_worker")
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&o.command, "exec", "", "the shell `command` to run for each task (required)")
	flags.StringArrayVar(&o.queues, "queue", []string{"default"}, "`queue` to process, or * for all; repeatable, in priority order")
	flags.StringArrayVar(&o.env, "env", nil, "database or web UI environment `variable` to pass to commands; repeatable")
	flags.IntVar(&o.concurrency, "concurrency", 1, "maximum number of concurrent commands")
	flags.BoolVar(&o.drain, "drain", false, "do maintenance, and exit when no task is due or running")
	flags.BoolVar(&o.result, "result", false, "store the command's stdout with the task, if it is JSON")
	flags.BoolVar(&o.killDaemons, "kill-daemons", false, "also kill the daemons that a command leaves when it exits (Linux)")
	flags.Var(&o.lease, "lease", "how long the worker keeps its tasks without a heartbeat")
	flags.BoolVar(&o.noPrefetch, "no-prefetch", false, "claim only tasks that can start immediately")
	flags.Var(&o.poll, "poll", "how often to poll for tasks, in addition to notifications")
	flags.StringVar(&o.listenURL, "listen-url", "", "a direct connection `URL` for notifications, if the database is behind a transaction pooler")
	flags.BoolVar(&o.noListen, "no-listen", false, "do not use notifications, only poll")
	flags.StringVar(&o.address, "address", "", "serve /healthz at this `address`, without authentication")
	flags.Var(&o.reap, "reap", "how often to reclaim tasks from expired leases")
	complete(cmd, "queue", a.queueNames)
	flags.Var(&o.drainTimeout, "drain-timeout", "how long running commands have to finish after the first signal")
	return cmd
}

// untilStopped is withClient for a command whose normal end is a signal. One that arrives while it is still connecting is no error either.
func (a *app) untilStopped(ctx context.Context, f func(c *pgqueue.Client) error) error {
	connected := false
	err := a.withClient(ctx, func(c *pgqueue.Client) error {
		connected = true
		return f(c)
	})
	if !connected && ctx.Err() != nil {
		return nil
	}
	return err
}

func (o workOptions) check() error {
	switch {
	case o.command == "":
		return usagef("--exec is required: the shell command to run for each task")
	case o.concurrency < 1 || o.concurrency > 1000:
		return usagef("--concurrency is %d, it must be from 1 to 1000", o.concurrency)
	case o.noListen && o.listenURL != "":
		return usagef("--listen-url and --no-listen cannot be used together")
	}
	if err := checkAddress(o.address); o.address != "" && err != nil {
		return err
	}
	for _, queue := range o.queues {
		if queue == "" {
			return usagef("--queue is empty")
		}
	}
	for _, name := range o.env {
		if _, found := os.LookupEnv(name); !found {
			return usagef("--env %s: no such variable in the environment", name)
		}
	}
	for _, d := range []struct {
		name   string
		length duration
	}{{"lease", o.lease}, {"poll", o.poll}, {"reap", o.reap}, {"drain-timeout", o.drainTimeout}} {
		if d.length <= 0 {
			return usagef("--%s must be positive", d.name)
		}
	}
	return nil
}

// listenConfig returns the configuration of the connection for notifications, from --listen-url, or nil if that flag is not set.
func (o workOptions) listenConfig() (*pgx.ConnConfig, error) {
	if o.listenURL == "" {
		return nil, nil
	}
	config, err := conn.ParseURL(o.listenURL)
	if err != nil {
		return nil, usagef("--listen-url: %v", err)
	}
	return config.ConnConfig, nil
}

func (a *app) work(ctx context.Context, c *pgqueue.Client, o workOptions, listen *pgx.ConnConfig) (err error) {
	w := pgqueue.NewWorker(c, pgqueue.WorkerConfig{
		Queues: o.queues, Concurrency: o.concurrency, Lease: time.Duration(o.lease), PollInterval: time.Duration(o.poll), NoPrefetch: o.noPrefetch,
		ReapInterval: time.Duration(o.reap), DrainTimeout: time.Duration(o.drainTimeout), ExitWhenEmpty: o.drain, Logger: a.log,
		ListenConfig: listen, NoListen: o.noListen,
	})
	if o.address != "" {
		stop, listenErr := a.serveHealth(ctx, o.address, w.HealthHandler())
		if listenErr != nil {
			return listenErr
		}
		defer func() { err = errors.Join(err, stop()) }()
	}
	runner, err := shell.NewRunner(shell.Config{
		Command: o.command, Environment: a.commandEnvironment(o.env), KillDaemons: o.killDaemons, Logger: a.log,
	})
	if err != nil {
		return err
	}
	h := &workHandler{app: a, runner: runner, storeResult: o.result, stopping: func() bool { return ctx.Err() != nil }}
	pgqueue.HandleOther(w, h.run)

	start := time.Now()
	done := make(chan struct{})
	defer close(done)
	go a.handleSignals(done, w)
	err = errors.Join(w.Run(ctx), runner.Close())
	s := h.summary()
	s.Seconds = time.Since(start).Seconds()
	if a.json {
		err = errors.Join(err, a.printJSON(map[string]any{"summary": s}))
	}
	if n := h.undrained.Load(); err == nil && n > 0 {
		err = fmt.Errorf("%s interrupted", plural(n, "command"))
	}
	return err
}

// handleSignals handles the worker's shutdown signals until done is closed. The first signal starts a graceful shutdown by cancelling the
// context that run creates in main.go, so this function only logs it. The second signal interrupts the running tasks, and the third exits
// the process immediately.
func (a *app) handleSignals(done <-chan struct{}, w *pgqueue.Worker) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, stopSignals()...)
	defer signal.Stop(signals)
	for count := 1; ; count++ {
		select {
		case <-done:
			return
		case s := <-signals:
			switch count {
			case 1:
				a.log.Info("draining: waiting for running tasks; signal again to interrupt them", "signal", s.String())
			case 2:
				a.log.Warn("interrupting running tasks and returning them to the queue", "signal", s.String())
				w.Abandon()
			default:
				a.log.Error("exiting immediately", "signal", s.String())
				os.Exit(exitError)
			}
		}
	}
}
