// Command bench runs the same work on pgqueue, on other queues and on bare SQL, on one server, in turns.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

type options struct {
	selection
	quick       bool
	enqueues    bool
	only        string
	rounds      int
	json        string
	databaseURL string
	steady      steadyScale
	plot        string
	naptime     time.Duration
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if spec := os.Getenv(workerEnv); spec != "" {
		err = workerMain(ctx, spec, os.Stdin, os.Stdout)
	} else {
		err = run(ctx, os.Args[1:])
	}
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func parse(args []string) (options, error) {
	var o options
	f := flag.NewFlagSet("bench", flag.ContinueOnError)
	f.BoolVar(&o.quick, "quick", false, "shorter cells and smaller tables: under 4 minutes, to steer by")
	f.BoolVar(&o.enqueues, "enqueues", false, "measure the enqueue figures of the documentation, in under 8 minutes")
	f.StringVar(&o.only, "only", "", "workloads to run, such as W1,W5 (default all)")
	f.Func("cells", "run only the cells whose title matches this `regexp`, such as '8 connections'", o.cells.set)
	f.Func("systems", "run only the systems whose name matches this `regexp`, such as '^pgqueue$|tuned'", o.systems.set)
	f.IntVar(&o.rounds, "rounds", 0, "rounds of each cell (default 5, with --quick 3; slow workloads take fewer)")
	f.StringVar(&o.json, "json", "", "file to write all samples to, as JSON")
	f.StringVar(&o.databaseURL, "database-url", "", "server to run on, as a superuser; default: the PostgreSQL programs of this machine")
	f.DurationVar(&o.steady.length, "duration", 0, "how long W17 runs each system, such as 20m (default: skip W17)")
	f.DurationVar(&o.steady.peerLength, "peer-duration", 0, "how long W17 runs the other queues (default: --duration)")
	f.DurationVar(&o.naptime, "naptime", 0, "autovacuum_naptime of the temporary server (default 1m)")
	f.IntVar(&o.steady.history, "history", 3_000_000, "finished tasks that W17 starts with")
	f.StringVar(&o.plot, "plot", "", "file to write the plot of W17 to, as SVG")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	if f.NArg() > 0 {
		return o, fmt.Errorf("unknown argument %q", f.Arg(0))
	}
	if o.rounds < 0 {
		return o, fmt.Errorf("--rounds is %d", o.rounds)
	}
	if o.steady.history < 1 {
		return o, fmt.Errorf("--history is %d, it must be positive", o.steady.history)
	}
	if wanted := o.steady.length != 0 || o.plot != "" || strings.Contains(strings.ToUpper(o.only), "W17"); wanted && o.steady.length < time.Second {
		return o, errors.New("the steady-state workload (W17) needs a --duration of at least 1s")
	}
	if o.steady.peerLength != 0 && o.steady.peerLength < time.Second {
		return o, errors.New("--peer-duration must be at least 1s")
	}
	if o.naptime != 0 && (o.naptime < time.Second || o.databaseURL != "") {
		return o, errors.New("--naptime must be at least 1s, and cannot be combined with --database-url")
	}
	if o.enqueues {
		err := o.selectEnqueues()
		return o, err
	}
	return o, nil
}

func run(ctx context.Context, args []string) (err error) {
	o, err := parse(args)
	if err != nil {
		return err
	}
	chosen, err := choose(o.only)
	if err != nil {
		return err
	}
	began := time.Now()
	e, err := newEnv(ctx, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.close(context.WithoutCancel(ctx))) }()

	if o.enqueues && !e.node() {
		return errors.New("--enqueues needs " + graphileModule)
	}
	r := report{Started: began, Quick: o.quick, Systems: versions()}
	if r.Server, err = e.describe(ctx); err != nil {
		return err
	}
	for n, w := range chosen {
		groups, err := e.run(ctx, w, e.budgetOf(chosen[n:], time.Since(began)))
		if err != nil {
			return fmt.Errorf("%s: %w", w.id, err)
		}
		r.Groups = append(r.Groups, groups...)
	}
	if len(r.Groups) == 0 {
		return errors.New("nothing to run: no cell matches --only, --cells and --systems")
	}
	r.Seconds = time.Since(began).Seconds()
	r.Bars = bars(r.Groups)
	if o.enqueues {
		r.Bars = measuredOnly(r.Bars)
	}
	err = r.writeMarkdown(os.Stdout)
	if o.json != "" {
		err = errors.Join(err, r.writeJSON(o.json))
	}
	if o.plot != "" {
		err = errors.Join(err, r.writePlot(o.plot))
	}
	return err
}

// choose returns the workloads that a list names, in their own order.
func choose(only string) ([]workload, error) {
	all := workloads()
	if only == "" {
		return all, nil
	}
	ids := strings.Split(strings.ToUpper(strings.ReplaceAll(only, " ", "")), ",")
	var chosen []workload
	for _, w := range all {
		if i := slices.Index(ids, w.id); i >= 0 {
			chosen = append(chosen, w)
			ids = slices.Delete(ids, i, i+1)
		}
	}
	if len(ids) > 0 {
		return nil, fmt.Errorf("--only: there is no workload %s", strings.Join(ids, ", "))
	}
	return chosen, nil
}
