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

func listSteps(ctx context.Context, c *pgqueue.Client, id pgqueue.TaskID) ([]stepOut, error) {
	steps, err := c.Steps(ctx, id)
	out := make([]stepOut, len(steps))
	for i, s := range steps {
		out[i] = stepOut(s)
	}
	return out, err
}

func (a *app) printSteps(steps []stepOut) {
	label := "steps"
	for _, s := range steps {
		text, at := waits.DescribeStep(pgqueue.StepInfo(s))
		a.fact(label, "%s %s", text, when(at))
		if label = ""; s.Result != nil && string(s.Result) != "null" {
			a.fact(label, "  %s", indent(pretty(s.Result), 2))
		}
	}
}
