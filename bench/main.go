// Command bench runs the same workloads on pgqueue, other queues and bare SQL, alternating between them on one server.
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
	interleave  bool
	production  bool
	only        string
	rounds      int
	json        string
	databaseURL string
	long        longScale
	keyLength   time.Duration
	fleetLength time.Duration
	size        float64
	payload     int
	plot        string
	merge       string
	settings    map[string]string // replace those of localSettings; there is no flag for them
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if spec := os.Getenv(workerEnv); spec != "" {
		err = workerMain(ctx, spec, os.Stdin, os.Stdout)
	} else if name := os.Getenv(driverEnv); name != "" {
		err = driverMain(ctx, name, os.Stdin, os.Stdout)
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
	f.BoolVar(&o.enqueues, "enqueues", false, "measure the enqueue figures of the documentation, interleaved")
	f.BoolVar(&o.interleave, "interleave", false, "measure all tables in each round, so that their rates can be compared; no round is skipped")
	f.BoolVar(&o.production, "production", false, "add 5 ms to each commit and 1 ms to each round trip")
	f.StringVar(&o.only, "only", "", "workloads to run, such as enqueue,drain (default all)")
	f.Func("cells", "run only the cells whose title matches this `regexp`, such as '8 connections'", o.cells.set)
	f.Func("systems", "run only the systems whose name matches this `regexp`, such as '^pgqueue$|tuned'", o.systems.set)
	f.IntVar(&o.rounds, "rounds", 0, "rounds of each cell (default 5, with --quick 3; slow workloads take fewer)")
	f.StringVar(&o.json, "json", "", "file to write all samples to, as JSON")
	f.StringVar(&o.databaseURL, "database-url", "", "server to run on, as a superuser; default: the PostgreSQL programs of this machine")
	f.DurationVar(&o.long.length, "duration", 0, "how long steady-state and old-snapshot run each system, such as 20m (default: skip them)")
	f.DurationVar(&o.long.peerLength, "peer-duration", 0, "how long they run the other queues and retention 0 (default: --duration); steady-state gives ratios only for equal lengths")
	f.IntVar(&o.long.history, "history", 3_000_000, "finished tasks that steady-state starts with")
	f.DurationVar(&o.long.baseline, "baseline", time.Minute, "how long old-snapshot runs before the snapshot")
	f.IntVar(&o.long.rate, "rate", 800, "tasks per second in old-snapshot")
	f.DurationVar(&o.keyLength, "key-duration", 0, "how long key-snapshot measures each backlog (default 15s, with --quick 1s)")
	f.DurationVar(&o.fleetLength, "fleet-duration", 8*time.Second, "how long busy-fleet and fleet-features measure each fleet in a round")
	f.Float64Var(&o.size, "size", 1, "multiplies the numbers of tasks in interfaces")
	f.IntVar(&o.payload, "payload", 200, "`bytes` of each payload in interfaces")
	f.StringVar(&o.plot, "plot", "", "file to write the plot of steady-state or old-snapshot to, as SVG")
	f.StringVar(&o.merge, "merge", "", "measure nothing, and report these JSON `files` of earlier runs together, such as a.json,b.json")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	if f.NArg() > 0 {
		return o, fmt.Errorf("unknown argument %q", f.Arg(0))
	}
	if o.rounds < 0 {
		return o, fmt.Errorf("--rounds is %d", o.rounds)
	}
	if !(o.size > 0) || o.payload < 100 {
		return o, errors.New("--size must be positive, and --payload at least 100")
	}
	if o.production && o.databaseURL != "" {
		return o, errors.New("--production slows down the benchmark's own server, so it cannot be used with --database-url")
	}
	if _, err := choose(o.only); err != nil {
		return o, err
	}
	if err := o.checkLongRuns(); err != nil {
		return o, err
	}
	if o.enqueues {
		err := o.selectEnqueues()
		return o, err
	}
	return o, nil
}

func (o *options) checkLongRuns() error {
	only := workloadNames(o.only)
	steady, live := slices.Contains(only, "steady-state"), slices.Contains(only, "old-snapshot")
	switch {
	case o.long.history < 1 || o.long.rate < 1:
		return errors.New("--history and --rate must be positive")
	case (o.long.length != 0 || steady || live) && o.long.length < time.Second:
		return errors.New("steady-state and old-snapshot need a --duration of at least 1s")
	case o.long.baseline < time.Second, o.long.peerLength != 0 && o.long.peerLength < time.Second, o.keyLength != 0 && o.keyLength < time.Second:
		return errors.New("--baseline, --peer-duration and --key-duration must be at least 1s")
	case o.fleetLength < time.Second:
		return errors.New("--fleet-duration must be at least 1s")
	case o.plot != "" && o.merge == "" && steady == live:
		return errors.New("--plot needs --only with either steady-state or old-snapshot")
	}
	return nil
}

func run(ctx context.Context, args []string) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	if o.merge == "" {
		return runWorkloads(ctx, o)
	}
	r, err := mergeReports(strings.Split(o.merge, ","))
	if err != nil {
		return err
	}
	return r.write(o)
}

func runWorkloads(ctx context.Context, o options) (err error) {
	chosen, err := choose(o.only)
	if err != nil {
		return err
	}
	start := time.Now()
	e, err := newEnv(ctx, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.close(context.WithoutCancel(ctx))) }()

	if o.enqueues && !e.node() {
		return errors.New("--enqueues needs " + graphileModule)
	}
	r := report{Started: start, Quick: o.quick, Systems: versions()}
	if r.Server, err = e.describe(ctx); err != nil {
		return err
	}
	if o.interleave {
		r.Groups, err = e.runInterleaved(ctx, chosen)
	} else {
		r.Groups, err = e.runInOrder(ctx, chosen, start)
	}
	if err != nil {
		return err
	}
	if len(r.Groups) == 0 {
		return errors.New("nothing to run: no cell matches --only, --cells and --systems")
	}
	r.Seconds = time.Since(start).Seconds()
	return r.write(o)
}

func (r report) write(o options) error {
	err := r.writeMarkdown(os.Stdout)
	if o.json != "" {
		err = errors.Join(err, r.writeJSON(o.json))
	}
	if o.plot != "" {
		err = errors.Join(err, r.writePlot(o.plot))
	}
	return err
}

// workloadNames returns the names in the value of the --only flag.
func workloadNames(only string) []string {
	return strings.Split(strings.ToLower(strings.ReplaceAll(only, " ", "")), ",")
}

// choose returns the workloads that the value of the --only flag names, such as "enqueue,drain", in their standard order. If the value is
// empty, it returns all workloads.
func choose(only string) ([]workload, error) {
	all := workloads()
	if only == "" {
		return all, nil
	}
	var known []string
	for _, w := range all {
		known = append(known, w.name)
	}
	names := workloadNames(only)
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("--only: there is no workload %q; choose from %s", name, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(all, func(w workload) bool { return !slices.Contains(names, w.name) }), nil
}
