package pgqueuetest

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Z1, Z2: draining a worker runs the tasks of a sequence in order, even if one of them must be retried after a backoff. The drain returns
// when a failed task halts the sequence.
func TestDrainWithSequence(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	event := pgqueue.Define("event", pgqueue.TaskOptions[int]{MaxAttempts: 2, SequenceKey: func(int) string { return "customer:1" }})
	client, err := pgqueue.NewClient(t.Context(), New(t), pgqueue.Config{})
	if err != nil {
		t.Fatal(err)
	}
	receipts, err := event.EnqueueMany(t.Context(), client, []int{1, 2, 3, 4, 5})
	if err != nil {
		t.Fatal(err)
	}
	var ran []int
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(w, event, func(_ context.Context, task *pgqueue.Task[int]) error {
		if ran = append(ran, task.Args); task.Args == 2 && task.Attempt == 1 || task.Args == 4 {
			return errors.New("busy")
		}
		return nil
	})
	DrainWith(t, w, DrainOptions{Delayed: true})
	halted, err := client.ListHaltedSequences(t.Context(), pgqueue.HaltedSequenceFilter{})
	if err != nil || len(halted) != 1 || halted[0].TaskID != receipts[3].TaskID || halted[0].TasksBehind != 1 {
		t.Fatalf("halted sequences: %+v, %v", halted, err)
	}
	if err := client.Discard(t.Context(), halted[0].TaskID); err != nil {
		t.Fatal(err)
	}
	Drain(t, w)
	if want := []int{1, 2, 2, 3, 4, 4, 5}; !slices.Equal(ran, want) {
		t.Errorf("the events ran in the order %v, want %v", ran, want)
	}
}
