package main

import (
	"context"
	"strconv"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const stepsPerTask = 5

var steppedType = pgqueue.Define("steps", pgqueue.TaskOptions[int]{})

func stepKey(id uuid.UUID, name string) uuid.UUID { return uuid.NewSHA1(id, []byte(name)) }

// handleSteps runs stepsPerTask steps, alternating between StepTx and Step. It records each execution of a step in the journal, with the
// step's idempotency key in place of a task ID.
func handleSteps(ctx context.Context, t *pgqueue.Task[int], j *journal) (err error) {
	for n := 0; n < stepsPerTask && err == nil; n++ {
		name := strconv.Itoa(n)
		if n%2 == 1 {
			_, err = pgqueue.Step(ctx, t, name, func(_ context.Context, key string) (int, error) {
				return t.LeaseNumber, j.begin(uuid.MustParse(key), t.LeaseNumber)
			})
			continue
		}
		_, err = pgqueue.StepTx(ctx, t, name, func(ctx context.Context, tx pgx.Tx) (int, error) {
			if err := j.begin(stepKey(t.ID, name), t.LeaseNumber); err != nil {
				return 0, err
			}
			_, err := tx.Exec(ctx, "insert into chaos.effect values ($1, $2)", t.ID, name)
			return t.LeaseNumber, err
		})
	}
	return err
}
