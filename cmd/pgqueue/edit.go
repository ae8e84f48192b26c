package main

import (
	"encoding/json"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/pgqueue/pgqueue/internal/jsonedit"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newEditCommand(a *app) *cobra.Command {
	var edit pgqueue.PayloadEdit
	var retry bool
	cmd := a.operation("Correct the payload of tasks in place",
		`Changes the payload of each task. It keeps its ID, keys, saved steps, place in
its sequence and links to other tasks. The old payload is not kept. Without
--status, a filter selects FAILED, LOST and RETRYING tasks.

--merge changes the members that it names, at any depth, and null removes one.
Arrays are replaced whole. The preview shows one payload before and after, and
names the members that any task would lose.

An edit is refused if it would change a key that the database took from the
payload. Keys that the producer computed stay as they are. To change a key, use
pgqueue copy.`,
		operation{
			name: "edit", done: "EDITED", reruns: true,
			flags: func(flags *pflag.FlagSet) {
				addEditFlags(flags)
				flags.BoolVar(&retry, "retry", false, "then retry each FAILED, LOST or HALTING task, and end the backoff of a RETRYING one")
			},
			effect: func() string {
				then := "No task is retried or started sooner; add --retry for that."
				if retry {
					then = "Then FAILED, LOST and HALTING tasks are retried, and RETRYING ones become due."
				}
				return "Each task gets " + describeEdit(edit) + ", and keeps its keys and saved steps. " + then
			},
			action: func(cmd *cobra.Command, _ string) (_ bulk.Action, err error) {
				if edit, err = a.payloadEdit(cmd); err == nil && edit.Payload == nil && edit.Patch == nil && edit.MergePatch == nil {
					err = usagef("expected --merge, --set-payload or --patch")
				}
				return bulk.Edit(edit, retry), err
			},
			warn: func(_ bulk.Warnings, tasks int) { a.warnOfSamePayload(edit, tasks) },
		})
	cmd.Example = `  pgqueue edit 1b2c3d4e --set-payload '{"order":7}'
  pgqueue edit --name label --merge '{"address":{"country":"GB"}}' --retry`
	return cmd
}

func addEditFlags(flags *pflag.FlagSet) {
	flags.String("merge", "", "a `JSON` Merge Patch (RFC 7396): an object with the members to change, at any depth")
	flags.String("set-payload", "", "the new payload as `JSON`, or - to read it from stdin")
	flags.String("patch", "", "a `JSON` object whose fields replace those at the top level of the payload, with all that they contain")
}

// payloadEdit reads the flags of addEditFlags.
func (a *app) payloadEdit(cmd *cobra.Command) (edit pgqueue.PayloadEdit, err error) {
	switch {
	case cmd.Flags().Changed("merge") && (cmd.Flags().Changed("set-payload") || cmd.Flags().Changed("patch")):
		err = usagef("--merge cannot be combined with --set-payload or --patch")
	case cmd.Flags().Changed("merge"):
		edit.MergePatch, err = a.objectFlag(cmd, "merge")
	case !cmd.Flags().Changed("set-payload"):
		edit.Patch, err = a.objectFlag(cmd, "patch")
	case cmd.Flags().Changed("patch"):
		err = usagef("--set-payload and --patch are mutually exclusive")
	default:
		edit.Payload, err = a.jsonArgument("--set-payload", cmd.Flag("set-payload").Value.String())
	}
	return edit, err
}

// objectFlag returns the JSON object in a flag, or nil if the flag is not set.
func (a *app) objectFlag(cmd *cobra.Command, name string) (json.RawMessage, error) {
	if !cmd.Flags().Changed(name) {
		return nil, nil
	}
	value, err := a.jsonArgument("--"+name, cmd.Flag(name).Value.String())
	if err == nil && !jsonedit.IsObject(value) {
		err = usagef("--%s must be a JSON object", name)
	}
	return value, err
}

func describeEdit(edit pgqueue.PayloadEdit) string {
	switch {
	case edit.Payload != nil:
		return "the payload " + excerpt(edit.Payload)
	case edit.MergePatch != nil:
		return "its payload merged with " + excerpt(edit.MergePatch)
	case edit.Patch != nil:
		return "the payload fields " + excerpt(edit.Patch)
	}
	return "the same payload"
}

func (a *app) warnOfSamePayload(edit pgqueue.PayloadEdit, tasks int) {
	if tasks > 1 && edit.Payload != nil {
		a.note("warning: all " + plural(int64(tasks), "task") + " get the same payload; --merge changes only some fields")
	}
}
