package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
)

const retryUsage = "then retry each FAILED or LOST task, and end the backoff of a RETRYING one"

func (a *app) deletion(noun, example, short, long string, action func(name string, retry bool) bulk.Action) *cobra.Command {
	var retry bool
	var target string
	name := "delete-" + noun
	cmd := a.operation(short, long+"\nWithout --status, a filter selects FAILED, LOST and RETRYING tasks.", operation{
		name: name, verb: "change", done: "CHANGED", reruns: true, operand: strings.ToUpper(noun),
		action: func(_ *cobra.Command, operand string) (bulk.Action, error) {
			target = operand
			return action(operand, retry), nil
		},
		effect:   func() string { return fmt.Sprintf("%s%s %q is deleted.", strings.ToUpper(noun[:1]), noun[1:], target) },
		describe: func(o *operationResult) { o.extra = noun + " deleted" },
	})
	cmd.Example = "  pgqueue " + name + " " + example + " 1b2c3d4e\n  pgqueue " + name + " " + example + " --name order --retry"
	cmd.Flags().BoolVar(&retry, "retry", false, retryUsage)
	return cmd
}
