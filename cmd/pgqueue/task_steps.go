package main

import (
	"context"
	"encoding/json"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

type stepOut struct {
	Name      string          `json:"name"`
	Result    json.RawMessage `json:"result"`
	SavedAt   *time.Time      `json:"saved_at"`
	Kind      gen.StepKind    `json:"kind"`
	State     gen.StepState   `json:"state"`
	CreatedAt time.Time       `json:"created_at"`
	Deadline  *time.Time      `json:"deadline"`
}

func listSteps(ctx context.Context, c *pgqueue.Client, id pgqueue.TaskID) (steps, failed []stepOut, err error) {
	all, err := c.StepsWithErrors(ctx, id)
	steps, failed = []stepOut{}, []stepOut{}
	for _, s := range all {
		if s.State == gen.StepStateFailed {
			failed = append(failed, stepOut(s))
		} else {
			steps = append(steps, stepOut(s))
		}
	}
	return steps, failed, err
}

func (a *app) printSteps(label string, steps []stepOut) {
	for _, s := range steps {
		text, at := waits.DescribeStep(pgqueue.StepInfo(s))
		a.printField(label, "%s", a.wrapAt(text+" "+formatTime(at), fieldColumn))
		label = ""
		if message, failed := waits.StepError(pgqueue.StepInfo(s)); failed {
			a.printField(label, "  %s", indent(a.wrapAt(message, fieldColumn+2), 2))
		} else if value := waits.StepValue(pgqueue.StepInfo(s)); value != nil {
			a.printField(label, "  %s", indent(pretty(value), 2))
		}
	}
}
