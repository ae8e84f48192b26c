package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newTasksCommand(a *app) *cobra.Command {
	filter := filterFlags{limit: 50}
	cmd := &cobra.Command{
		Use:   "tasks",
		Short: "List tasks, newest first",
		Long: `Lists the newest tasks that match the filters. Searching a large table for rare
tasks can be slow; use --since to limit the scan.

DETAILS shows when a READY task is due or what blocks it, a RUNNING task's
worker, a failed task's last error, or else the start of the payload. Use
pgqueue task for the rest. In a terminal, details are wrapped and always end
with the payload, and IDs are shortened to suffixes, which all commands accept.
Piped output has full IDs and one line per task.`,
		Example: `  pgqueue tasks --status FAILED,LOST --since 24h
  pgqueue tasks --name send_invoice --queue billing --before 2h --limit 10
  pgqueue tasks --status RETRYING --error-contains 'connection refused'
  pgqueue tasks --status READY --limit 0 --json | jq -r .id`,
		Args: flagsOnly,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if filter.limit < 0 {
				return errNegativeLimit
			}
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error {
				f, err := a.taskFilter(cmd.Context(), c, &filter)
				if err != nil {
					return err
				}
				return a.listTasks(cmd.Context(), c, f, filter.limit)
			})
		},
	}
	a.addFilter(cmd, &filter)
	return cmd
}

// search finds the tasks that match filter, newest first, and calls found(ids) for each page of results. It shows a progress bar if the
// search takes long. It stops after limit tasks, unless limit is 0.
func (a *app) search(ctx context.Context, c *pgqueue.Client, filter pgqueue.TaskFilter, limit int, found func([]pgqueue.TaskID) error) error {
	p := a.newProgress(0)
	var reached *pgqueue.TaskID
	err := bulk.Search(ctx, c, filter, limit, func(page bulk.Page) error {
		if err := found(page.IDs); err != nil {
			return err
		}
		if reached = page.Next; reached != nil {
			p.show(fmt.Sprintf("%s found, back to %s", plural(int64(page.Total), "task"), createdAt(*reached)), 0)
		}
		return nil
	})
	p.end()
	if err != nil && reached != nil {
		a.note("the search stopped early: it did not reach tasks created before " + createdAt(*reached))
	}
	return err
}

// findAll returns the IDs of up to limit matching tasks, or of all if limit is 0. It prints a note if it finds none or reaches limit.
func (a *app) findAll(ctx context.Context, c *pgqueue.Client, filter pgqueue.TaskFilter, limit int) ([]pgqueue.TaskID, error) {
	ids, err := a.findUpTo(ctx, c, filter, limit)
	if len(ids) > 0 && len(ids) == limit {
		a.note(fmt.Sprintf("the search stopped at the newest %d; more tasks may match", len(ids)))
	}
	return ids, err
}

// findUpTo is findAll without the note on the limit.
func (a *app) findUpTo(ctx context.Context, c *pgqueue.Client, filter pgqueue.TaskFilter, limit int) (ids []pgqueue.TaskID, err error) {
	err = a.search(ctx, c, filter, limit, func(found []pgqueue.TaskID) error {
		ids = append(ids, found...)
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case len(ids) == 0:
		a.noMatch(filter)
	}
	return ids, nil
}

func createdAt(id pgqueue.TaskID) string { return parse.FormatTime(time.Unix(id.Time().UnixTime())) }

// noMatch tells the user that no task matches. If the filter uses --error or --payload, which are easy to misuse, it suggests
// --error-contains or --payload-contains instead.
func (a *app) noMatch(filter pgqueue.TaskFilter) {
	a.note("no task matches")
	if filter.Error != "" {
		a.note("--error compares the whole error with its numbers masked; --error-contains matches a part of the real text")
	}
	if filter.Payload != "" {
		a.note("--payload compares text, including spaces; --payload-contains matches JSON")
	}
}

func (a *app) listTasks(ctx context.Context, c *pgqueue.Client, filter pgqueue.TaskFilter, limit int) error {
	var all []pgqueue.TaskID
	total := 0
	defer func() {
		if total > 0 && total == limit {
			a.note(fmt.Sprintf("showing the newest %d; raise --limit for more", limit))
		}
	}()
	searched := a.search(ctx, c, filter, limit, func(ids []pgqueue.TaskID) error {
		total += len(ids)
		if a.json {
			return bulk.Summaries(ctx, c, ids, a.printTaskLines)
		}
		all = append(all, ids...)
		return nil
	})
	if searched != nil && ctx.Err() == nil || a.json {
		return searched
	}
	// If the user interrupted a long search, still print the results so far.
	if err := a.printTaskTable(context.WithoutCancel(ctx), c, all); err != nil || searched != nil {
		return errors.Join(searched, err)
	}
	if len(all) == 0 {
		a.noMatch(filter)
	}
	return nil
}

// taskLine is the JSON form of a pgqueue.TaskSummary.
type taskLine struct {
	ID                pgqueue.TaskID     `json:"id"`
	Name              string             `json:"name"`
	Queue             string             `json:"queue"`
	Status            pgqueue.TaskStatus `json:"status"`
	WaitsFor          *string            `json:"waits_for"`
	Priority          int                `json:"priority"`
	Attempt           int                `json:"attempt"`
	MaxAttempts       int                `json:"max_attempts"`
	RunAfter          time.Time          `json:"run_after"`
	CreatedAt         time.Time          `json:"created_at"`
	StartedAt         *time.Time         `json:"started_at"`
	FinishedAt        *time.Time         `json:"finished_at"`
	CancelRequestedAt *time.Time         `json:"cancel_requested_at"`
	Worker            *string            `json:"worker"`
	ActiveKey         *string            `json:"active_key"`
	PayloadStart      string             `json:"payload_start"`
	LastError         *string            `json:"last_error"`
}

func (a *app) printTaskLines(tasks []pgqueue.TaskSummary) error {
	for _, t := range tasks {
		if err := a.printJSON(taskLine(t)); err != nil {
			return err
		}
	}
	return nil
}

// printTaskTable prints one table per 10,000 tasks, because aligning a table needs all its rows in memory.
func (a *app) printTaskTable(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) error {
	const maxRows = 10_000
	for part := range slices.Chunk(ids, maxRows) {
		var all []pgqueue.TaskSummary
		err := bulk.Summaries(ctx, c, part, func(tasks []pgqueue.TaskSummary) error {
			all = append(all, tasks...)
			return nil
		})
		if err != nil {
			return err
		}
		a.printTasks(all)
	}
	return nil
}

func (a *app) printTasks(tasks []pgqueue.TaskSummary) {
	rows := make([][]string, len(tasks))
	for i, t := range tasks {
		rows[i] = []string{
			t.ID.String(), string(t.Status), formatAge(time.Since(t.CreatedAt)), fmt.Sprintf("%d/%d", t.Attempt, t.MaxAttempts), t.Name, t.Queue, a.details(t),
		}
	}
	listing(a.out, []string{"ID", "STATUS", "AGE", "TRY", "TASK", "QUEUE", "DETAILS"}, rows)
}

// details returns the text for a task's DETAILS column. Piped output has either the situation or the payload, and a terminal both.
func (a *app) details(t pgqueue.TaskSummary) string {
	const payloadPreviewLength = 70
	text, payload := situation(t), shorten(t.PayloadStart, payloadPreviewLength)
	switch {
	case !isTerminal(a.out):
		return cmp.Or(text, t.PayloadStart)
	case text == "" || payload == "null" || payload == "{}":
		return cmp.Or(text, payload)
	}
	return text + "; " + payload
}

// situation returns the fact that is most useful for the task's status, such as its due time or last error, or "" if there is none.
func situation(t pgqueue.TaskSummary) string {
	due := "due"
	if t.Status == pgqueue.Ready && time.Until(t.RunAfter) > 0 {
		due += " in " + formatAge(time.Until(t.RunAfter))
	}
	if reason := waits.Parse(t.WaitsFor); reason.Kind == waits.Key {
		due = "waits for key " + reason.Key
	} else if words := reason.Describe(t.Status); words != "" {
		due = words
	}
	switch {
	case t.Status == pgqueue.Ready && t.LastError != nil:
		return due + ", last error: " + *t.LastError
	case t.Status == pgqueue.Ready && due != "due":
		return due
	case t.Status == pgqueue.Running && t.CancelRequestedAt != nil:
		return "stopping, at " + value(t.Worker)
	case t.Status == pgqueue.Running:
		return "at " + value(t.Worker)
	case t.Status != pgqueue.Successful && t.LastError != nil:
		return *t.LastError
	case t.Status == pgqueue.Discarded && due != "due":
		return due
	}
	return ""
}
