package main

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func newWorkersCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "workers",
		Short: "List workers and their running task counts",
		Long: `Lists workers' leases. LEASE is the time left without another heartbeat. Once a
lease is EXPIRED, other workers or pgqueue reap reclaim its tasks, and the
worker is listed as LOST for a day. A task with a longer lease of its own waits
for that; pgqueue task shows until when.`,
		Example: `  pgqueue workers
  pgqueue workers --json | jq 'select(.expired)'`,
		Args: flagsOnly,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error { return a.listWorkers(cmd.Context(), c) })
		},
	}
}

// workerOut is the JSON form of a pgqueue.WorkerSession.
type workerOut struct {
	LeaseID   pgqueue.TaskID `json:"lease_id"`
	Worker    string         `json:"worker"`
	OpenedAt  time.Time      `json:"opened_at"`
	RenewedAt time.Time      `json:"renewed_at"`
	ExpiresAt time.Time      `json:"expires_at"`
	Expired   bool           `json:"expired"`
	Running   int64          `json:"running"`
	Queues    []string       `json:"queues"`
	TaskNames []string       `json:"task_names"`
	// Details is the JSON that the worker passed to open_lease to describe itself. Tasks is a sample of its running tasks.
	Details json.RawMessage `json:"details"`
	Tasks   json.RawMessage `json:"tasks"`
	LostAt  *time.Time      `json:"lost_at"`
}

func (a *app) listWorkers(ctx context.Context, c *pgqueue.Client) error {
	workers, err := c.Workers(ctx)
	if err != nil {
		return err
	}
	rows := make([][]string, len(workers))
	for i, w := range workers {
		if a.json {
			if err := a.printJSON(workerOut(w)); err != nil {
				return err
			}
			continue
		}
		lease := formatAge(time.Until(w.ExpiresAt))
		if w.Expired {
			lease = "EXPIRED"
		}
		if w.LostAt != nil {
			lease = "LOST"
		}
		rows[i] = []string{w.Worker, strconv.FormatInt(w.Running, 10), lease, formatAge(time.Since(w.OpenedAt)), strings.Join(w.Queues, " ")}
	}
	switch {
	case a.json:
	case len(workers) == 0:
		a.note("no workers are running")
	default:
		listing(a.out, []string{"WORKER", "RUNNING", "LEASE", "AGE", "QUEUES"}, rows)
	}
	return nil
}
