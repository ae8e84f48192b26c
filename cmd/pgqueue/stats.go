package main

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newStatsCommand(a *app) *cobra.Command {
	var watch duration
	cmd := &cobra.Command{
		Use:   "stats",
		Short: "Count tasks by queue and state",
		Long: `Counts the namespace's tasks by queue and state, and shows retention periods.
OLDEST is how long the oldest claimable task has been due.

READY tasks are due and wait only for a worker. Select them with --status DUE,
because --status READY also includes the next three kinds.

SCHEDULED tasks are not yet due for their first attempt. RETRYING tasks wait for
another attempt, and also count as READY while due. BLOCKED tasks wait for
something other than a worker (see "Blocked tasks" in docs/concepts.md). In JSON
these three are under waiting, and the top-level ready and scheduled count all
tasks that are due and not due.

Tasks that expired in the last hour, and halted sequences, are counted below
the table.`,
		Example: `  pgqueue stats
  pgqueue stats --watch 2s
  pgqueue stats --json | jq 'select(.failed > 0)'`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("watch") && watch <= 0 {
				return usagef("--watch must be positive")
			}
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error { return a.stats(cmd.Context(), c, time.Duration(watch)) })
		},
	}
	cmd.Flags().Var(&watch, "watch", "refresh at this interval until Ctrl-C")
	return cmd
}

type queueCounts struct {
	pgqueue.QueueStat

	waiting pgqueue.WaitingCount
	expired int64 // number of tasks that expired in the last hour
	blocked int64 // the part of Ready that is blocked
}

func readStats(ctx context.Context, c *pgqueue.Client) ([]queueCounts, error) {
	stats, err := c.Stats(ctx)
	if err != nil {
		return nil, err
	}
	waiting, err := c.CountWaiting(ctx)
	if err != nil {
		return nil, err
	}
	blocked, err := c.CountBlocked(ctx)
	if err != nil {
		return nil, err
	}
	byType, err := c.CountExpired(ctx, time.Time{})
	expired := map[string]int64{}
	for _, e := range byType {
		expired[e.Queue] += e.Tasks
	}
	counts := make([]queueCounts, len(stats))
	for i, s := range stats {
		counts[i] = queueCounts{s, waiting[s.Queue], expired[s.Queue], blocked[s.Queue]}
	}
	return counts, err
}

func (a *app) stats(ctx context.Context, c *pgqueue.Client, watch time.Duration) error {
	stats, err := readStats(ctx, c)
	if err != nil {
		return err
	}
	if watch == 0 {
		return errors.Join(a.printStats(stats, c.Namespace()), a.printRetention(ctx, c), a.pointToHalts(ctx, c))
	}
	for first := true; ; first = false {
		if err != nil {
			a.printError(err) // Print the error and continue, because the server may only be restarting.
		} else if err := a.printFrame(stats, c.Namespace(), watch, first); err != nil {
			return err
		} else if err := a.pointToHalts(ctx, c); err != nil && ctx.Err() == nil {
			a.printError(err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(watch):
		}
		if stats, err = readStats(ctx, c); ctx.Err() != nil {
			return nil
		}
	}
}

// printFrame prints one refresh of the stats for --watch. For text output to a terminal, it clears the screen first.
func (a *app) printFrame(stats []queueCounts, namespace string, watch time.Duration, first bool) error {
	if !a.json {
		if isTerminal(a.out) {
			a.printf("\x1b[H\x1b[2J")
		} else if !first {
			a.printf("\n")
		}
		a.printf("%s, every %s\n\n", parse.FormatTime(time.Now().Truncate(time.Second)), watch)
	}
	return a.printStats(stats, namespace)
}

type queueStat struct {
	At              time.Time  `json:"at"`
	Queue           string     `json:"queue"`
	Ready           int64      `json:"ready"`
	Scheduled       int64      `json:"scheduled"`
	Running         int64      `json:"running"`
	Successful      int64      `json:"successful"`
	Failed          int64      `json:"failed"`
	Lost            int64      `json:"lost"`
	Discarded       int64      `json:"discarded"`
	OldestReadyAt   *time.Time `json:"oldest_ready_at"`
	Paused          bool       `json:"paused"`
	Waiting         waitingOut `json:"waiting"`
	ExpiredLastHour int64      `json:"expired_last_hour"`
}

type waitingOut struct {
	Retrying  int64 `json:"retrying"`
	Scheduled int64 `json:"scheduled"`
	Blocked   int64 `json:"blocked"`
}

func (a *app) printStats(stats []queueCounts, namespace string) error {
	now := time.Now()
	if a.json {
		for _, s := range stats {
			err := a.printJSON(queueStat{
				now, s.Queue, s.Ready, s.Scheduled, s.Running, s.Successful, s.Failed, s.Lost, s.Discarded, s.OldestReadyAt, s.Paused, waitingOut(s.waiting),
				s.expired,
			})
			if err != nil {
				return err
			}
		}
		return nil
	}
	if len(stats) == 0 {
		a.printf("no tasks in namespace %q\n", namespace)
		return nil
	}
	rows := make([][]string, len(stats))
	for i, s := range stats {
		name, oldest := s.Queue, "-"
		if s.Paused {
			name += " (paused)"
		}
		if s.OldestReadyAt != nil {
			oldest = formatAge(now.Sub(*s.OldestReadyAt))
		}
		rows[i] = []string{name}
		for _, n := range []int64{max(s.Ready-s.blocked, 0), s.waiting.Scheduled, s.Running, s.Successful, s.Failed, s.Lost, s.Discarded} {
			rows[i] = append(rows[i], strconv.FormatInt(n, 10))
		}
		rows[i] = append(rows[i], oldest, strconv.FormatInt(s.waiting.Retrying, 10), strconv.FormatInt(s.waiting.Blocked, 10))
	}
	table(a.out, []string{"QUEUE", "READY", "SCHEDULED", "RUNNING", "SUCCESSFUL", "FAILED", "LOST", "DISCARDED", "OLDEST", "RETRYING", "BLOCKED"}, rows)
	for _, s := range stats {
		if s.expired > 0 {
			a.printWrapped(plural(s.expired, "task") + " in queue " + s.Queue + " expired in the last hour; see pgqueue tasks --discard-reason expired")
		}
	}
	return nil
}
