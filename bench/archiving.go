package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// archiver is a queue that moves finished tasks to a history table. That is part of a task's cost, so measurements include it.
type archiver interface {
	// unarchived reports whether any task, pending or finished, is outside the history.
	unarchived(ctx context.Context) (bool, error)
	// archive moves a batch of finished tasks to the history, and reports whether more are left.
	archive(ctx context.Context) (more bool, err error)
}

var _ archiver = (*pgqueueQueue)(nil)

func (q *pgqueueQueue) unarchived(ctx context.Context) (found bool, err error) {
	err = q.pool.QueryRow(ctx, "select exists (select from pgqueue.task_live)").Scan(&found)
	return found, err
}

const archiveStep = "select pgqueue._archive_step('default', 'infinity', 5000)"

// archive does what a worker's call of archive_step does, but does not wait for the job to be due.
func (q *pgqueueQueue) archive(ctx context.Context) (more bool, err error) {
	err = q.pool.QueryRow(ctx, archiveStep).Scan(&more)
	return more, err
}

// untilArchived archives what the running worker has left, and waits for any batch that the worker is archiving. It does not wait for the
// worker's next archiving step, because that would measure seconds of idle time. It returns at once if the system does not archive.
func untilArchived(ctx context.Context, q queue) error {
	a, ok := q.(archiver)
	if !ok {
		return nil
	}
	err := waitWhile(ctx, func(ctx context.Context) (bool, error) {
		if _, err := archiveRest(ctx, q); err != nil {
			return false, err
		}
		return a.unarchived(ctx)
	})
	if err != nil {
		return fmt.Errorf("tasks are settled but not archived: %w", err)
	}
	return nil
}

// archiveRest archives the finished tasks that a worker has left, and returns how long that took.
func archiveRest(ctx context.Context, q queue) (took time.Duration, err error) {
	start := time.Now()
	for a, more := q.(archiver); more && err == nil; {
		more, err = a.archive(ctx)
	}
	return time.Since(start), err
}

// postponeArchiving keeps pgqueue's workers from archiving for an hour, or until archiveRest is called.
func postponeArchiving(ctx context.Context, conn *pgx.Conn) error {
	_, err := conn.Exec(ctx, "update pgqueue.chore set due_at = now() + interval '1 hour' where name = 'archive'")
	return err
}
