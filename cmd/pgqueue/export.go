package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newExportCommand(a *app) *cobra.Command {
	var filter filterFlags
	var withOrigin bool
	cmd := &cobra.Command{
		Use:   "export [ID...]",
		Short: "Write tasks in the format that enqueue reads",
		Long: `Writes one line of JSON for each task to stdout, oldest first, with its full
payload, keys and options. Without IDs or a filter, it writes all tasks of the
namespace, in every state. It changes nothing. The pending tasks of a sequence
are written in the order in which they would run.

pgqueue enqueue --ndjson reads these lines and creates new tasks. Attempts,
results, steps, signals, dependencies and window keys are not exported. An
imported task expires when its original does. The field origin names the task
of a line that is LATEST, or whose type takes a key from the payload. With it,
the key follows your corrections, and the newest LATEST payload of a key wins.

To repair tasks, export them with --with-origin, correct the lines, and import
them with --replace-originals.`,
		Example: `  pgqueue export --status FAILED --name send_invoice > failed.ndjson
  pgqueue export 1b2c3d4e | jq .payload
  pgqueue export --status READY | pgqueue enqueue --ndjson - --namespace test`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) > 0 && (filter.given() || filter.limit != 0):
				return usagef("pass IDs or a filter, not both")
			case filter.limit < 0:
				return errNegativeLimit
			}
			if err := checkIDs(args); err != nil {
				return err
			}
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error { return a.export(cmd.Context(), c, args, &filter, withOrigin) })
		},
	}
	a.addFilter(cmd, &filter)
	cmd.Flags().BoolVar(&withOrigin, "with-origin", false, "name the task in every line, for enqueue --replace-originals")
	return cmd
}

func (a *app) export(ctx context.Context, c *pgqueue.Client, args []string, flags *filterFlags, withOrigin bool) error {
	ids, err := expandIDs(ctx, c, args)
	if err == nil && len(args) == 0 {
		var filter pgqueue.TaskFilter
		if filter, err = a.taskFilter(ctx, c, flags); err == nil {
			ids, err = a.findAll(ctx, c, filter, flags.limit)
		}
	}
	if err != nil || len(ids) == 0 {
		return err
	}
	distinct := map[pgqueue.TaskID]bool{}
	for _, id := range ids[:len(args)] {
		distinct[id] = true
	}
	total := cmp.Or(len(distinct), len(ids))
	dropped, err := bulk.DroppedByExport(ctx, c, ids)
	if err != nil {
		return err
	}
	if len(dropped) > 0 {
		a.note("warning: not exported: " + dropped.String())
	}
	p := &progress{}
	if !isTerminal(a.out) {
		p = a.newProgress(int64(total))
	}
	show := func(done int) { p.show(fmt.Sprintf("%d of %d tasks", done, total), int64(done)) }
	written, err := bulk.Export(ctx, c, ids, withOrigin, a.out, show)
	p.end()
	switch missing := plural(int64(total-written), "task"); {
	case err != nil:
		a.note(fmt.Sprintf("the export is incomplete: it has %d of %d tasks", written, total))
	case written < total && len(args) > 0:
		err = fmt.Errorf("%s not found", missing)
	case written < total:
		a.note(fmt.Sprintf("exported %d; %s deleted since the search", written, missing))
	default:
		a.note("exported " + plural(int64(written), "task"))
	}
	return err
}
