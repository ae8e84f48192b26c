package main

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newCopyCommand(a *app) *cobra.Command {
	var options pgqueue.CopyOptions
	var edit pgqueue.PayloadEdit
	var keep bool
	define := func(flags *pflag.FlagSet) {
		addEditFlags(flags)
		flags.String("set-options", "", "a `JSON` object with other fields of the copy, as in an item of pgqueue.enqueue_many")
		flags.BoolVar(&keep, "keep-original", false, "do not discard the original")
		flags.Bool("join-groups", false, "has no effect")
		flags.Lookup("join-groups").Hidden = true
	}
	cmd := a.operation("Replace tasks with copies that have an edited payload",
		`Enqueues a copy of each task and discards the original in the same transaction.
Without --status, a filter selects FAILED, LOST and RETRYING tasks.

The copy has the original's options, but none of its attempts, steps or signals,
so it repeats work that the original has done. It passes through deduplication
like any new task, but needs no window key. Of the LATEST payloads of a key, the
newest wins. pgqueue task links the two. If no key has to change, prefer
pgqueue edit.

A task whose work a copy has taken over cannot be replaced again. To correct a
correction, edit or copy that copy.

A filter skips the duplicates that pgqueue retry skips, and the tasks whose copy
would get an active key that a newer task has had.

The copy takes the original's place in its sequence and its groups, and as a
child or failure task. If the original has a failure task, the copy waits for
it, unless it is a dead letter: not started, and in another, paused queue.`,
		operation{
			name: "copy", done: "COPIED", reruns: true, flags: define,
			effect: func() string { return describeCopy(options) },
			action: func(cmd *cobra.Command, _ string) (none bulk.Action, err error) {
				if edit, err = a.payloadEdit(cmd); err != nil {
					return none, err
				}
				options.Payload, options.Patch, options.MergePatch = edit.Payload, edit.Patch, edit.MergePatch
				options.DiscardOriginal = !keep
				options.Options, err = a.objectFlag(cmd, "set-options")
				return bulk.Copy(options), err
			},
			warn: func(w bulk.Warnings, tasks int) {
				a.note("a copy has no saved steps, so it repeats any work that its original has done")
				if w.Dropped != "" {
					a.note("warning: not copied: " + w.Dropped + "; pgqueue edit keeps them")
				}
				a.warnOfSamePayload(edit, tasks)
			},
			describe: func(o *operationResult) {
				if o.Replaced {
					o.extra = "replaced the payload of a waiting task"
				}
			},
		})
	cmd.Example = `  pgqueue copy 1b2c3d4e --set-payload '{"order":7}'
  pgqueue copy --name send_invoice --merge '{"currency":"EUR"}'
  pgqueue copy --status READY --name sned --set-options '{"task_name":"send"}'`
	return cmd
}

func describeCopy(options pgqueue.CopyOptions) string {
	parts := []string{describeEdit(pgqueue.PayloadEdit{Payload: options.Payload, Patch: options.Patch, MergePatch: options.MergePatch})}
	if options.Options != nil {
		parts = append(parts, "the options "+excerpt(options.Options))
	}
	originals := "The originals are kept."
	if options.DiscardOriginal {
		originals = "The originals are discarded, unless they have succeeded."
	}
	return "Each copy gets " + strings.Join(parts, " and ") + ". " + originals
}
