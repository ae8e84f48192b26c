package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// addCompletion adds cobra's completion command to root, lists it under group in the help, and gives it examples.
func addCompletion(root *cobra.Command, group string) {
	root.SetCompletionCommandGroupID(group)
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		if c.Name() == "completion" {
			c.Short = "Print a shell completion script"
			c.Example = `  pgqueue completion bash > /etc/bash_completion.d/pgqueue
  pgqueue completion zsh > "${fpath[1]}/_pgqueue"
  pgqueue completion fish > ~/.config/fish/completions/pgqueue.fish`
			c.Args = cobra.ArbitraryArgs
			c.RunE = func(c *cobra.Command, args []string) error {
				if len(args) > 0 {
					return usagef("unsupported shell %q: use bash, zsh, fish or powershell", args[0])
				}
				return c.Help()
			}
		}
	}
}

// complete registers shell completion for a flag's values.
func complete(cmd *cobra.Command, flag string, values func(*cobra.Command) []string) {
	err := cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		return values(cmd), cobra.ShellCompDirectiveNoFileComp
	})
	if err != nil {
		panic(err) // the command has no such flag
	}
}

// completionTimeout limits the query that lists the queues for a tab completion. That query counts tasks, so on a large table it can time
// out, and the shell then gets no suggestions.
const completionTimeout = time.Second

// queueNames lists the queues for shell completion.
func (a *app) queueNames(cmd *cobra.Command) (names []string) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	err := a.withClient(ctx, func(c *pgqueue.Client) error {
		stats, err := c.Stats(ctx)
		for _, s := range stats {
			names = append(names, s.Queue)
		}
		return err
	})
	if err != nil {
		cobra.CompDebugln(err.Error(), false)
	}
	return names
}
