package main

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func newKeyCommand(a *app) *cobra.Command {
	var window, forget, yes bool
	cmd := &cobra.Command{
		Use:   "key TASK KEY",
		Short: "Show which task holds a key and what would release it",
		Long: `Shows which task of type TASK holds the active key KEY, since when, its state
and what would release the key. With --window, shows which request a window key
identifies and when it expires.

--forget expires a window early, so the next enqueue with that key is a new
request. The existing task is not changed.`,
		Example: `  pgqueue key send_invoice order:42
  pgqueue key charge request-7f3a --window
  pgqueue key charge request-7f3a --window --forget`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 || args[0] == "" || args[1] == "" {
				return usagef("expected a task type and a key")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if forget && !window {
				return usagef("--forget requires --window; to release an active key, see pgqueue discard")
			}
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error {
				if !forget {
					_, err := a.explainKey(cmd.Context(), c, args[0], args[1], window)
					return err
				}
				return a.forgetWindow(cmd.Context(), c, args[0], args[1], yes)
			})
		},
	}
	cmd.Flags().BoolVar(&window, "window", false, "KEY is a window key")
	cmd.Flags().BoolVar(&forget, "forget", false, "expire the window immediately")
	cmd.Flags().BoolVar(&yes, "yes", false, "with --forget, skip the confirmation prompt")
	return cmd
}

// keyOut is the JSON form of a pgqueue.KeyExplanation.
type keyOut struct {
	Kind        string             `json:"kind"`
	Held        bool               `json:"held"`
	TaskID      *pgqueue.TaskID    `json:"task_id"`
	Status      pgqueue.TaskStatus `json:"status,omitempty"`
	Since       *time.Time         `json:"since"`
	Until       *time.Time         `json:"until"`
	Worker      *string            `json:"worker"`
	Explanation string             `json:"explanation"`
}

// commandNames replaces the names of SQL functions in a KeyExplanation's text with the equivalent CLI command or flag.
var commandNames = strings.NewReplacer("pgqueue.discard()", "pgqueue discard", "pgqueue.forget_window()", "--forget")

func (a *app) explainKey(ctx context.Context, c *pgqueue.Client, task, key string, window bool) (held bool, err error) {
	active, windowKey := key, ""
	if window {
		active, windowKey = "", key
	}
	found, err := c.ExplainKey(ctx, task, active, windowKey)
	if err != nil {
		return false, err
	}
	for _, k := range found {
		held = k.Held
		if !a.json {
			text := printable(commandNames.Replace(k.Explanation))
			if isTerminal(a.out) {
				text = wrap(text, a.readingWidth(), 0)
			}
			a.printf("%s\n", text)
		} else if err := a.printJSON(keyOut{k.Kind, k.Held, k.TaskID, k.Status, k.Since, k.Until, k.Worker, k.Explanation}); err != nil {
			return held, err
		}
	}
	return held, nil
}

func (a *app) forgetWindow(ctx context.Context, c *pgqueue.Client, task, key string, yes bool) error {
	if !yes {
		if held, err := a.explainKey(ctx, c, task, key, true); err != nil || !held {
			return err
		}
		if err := a.confirm(ctx, "End this window?"); err != nil {
			return err
		}
	}
	forgotten, err := c.ForgetWindow(ctx, task, key)
	switch {
	case err != nil:
		return err
	case a.json:
		return a.printJSON(map[string]bool{"forgotten": forgotten})
	case forgotten:
		a.printf("FORGOTTEN: the next enqueue with this key is a new request\n")
	default:
		a.printf("The key is free: no request has it.\n")
	}
	return nil
}
