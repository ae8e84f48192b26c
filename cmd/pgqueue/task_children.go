package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/internal/ops/children"
	"github.com/pgqueue/pgqueue/internal/ops/waitgraph"
	"github.com/pgqueue/pgqueue/pgqueue"
)

type childOut struct {
	Step    string             `json:"step"`
	Ordinal int                `json:"ordinal"`
	ID      pgqueue.TaskID     `json:"id"`
	Name    *string            `json:"name"`
	Status  pgqueue.TaskStatus `json:"status"`
	Error   *string            `json:"error"`
}

// listChildren returns a task's children in two forms: as a flat list for the JSON output, and grouped by step for the text output.
func listChildren(ctx context.Context, c *pgqueue.Client, id pgqueue.TaskID) ([]childOut, []children.Step, error) {
	steps, err := children.Read(ctx, c, id)
	all := []childOut{}
	for _, step := range steps {
		for i, m := range step.Members {
			all = append(all, childOut{step.Name, i + 1, m.TaskID, m.Name, m.Status, m.Error})
		}
	}
	return all, steps, err
}

// listParents returns the tasks that have spawned this one, among the first 100 that depend on it.
func listParents(ctx context.Context, c *pgqueue.Client, id pgqueue.TaskID) ([]pgqueue.TaskID, error) {
	edges, err := c.WaitEdges(ctx, []pgqueue.TaskID{id}, pgqueue.WaitEdgeOptions{Dependents: true, Succeeded: true, MaxNeighbors: 100})
	parents := []pgqueue.TaskID{}
	for _, e := range edges {
		if e.Kind == waitgraph.Child {
			parents = append(parents, e.TaskID)
		}
	}
	return slices.Compact(parents), err
}

func (a *app) printChildren(steps []children.Step) {
	label := "children"
	for _, step := range steps {
		var counts []string
		for _, count := range step.Counts() {
			counts = append(counts, fmt.Sprint(count.Number, " ", count.Status))
		}
		a.printField(label, "%q: %s", step.Name, strings.Join(counts, ", "))
		label = ""
		for _, m := range step.Shown() {
			name := ""
			if m.Name != nil {
				name = " " + printable(*m.Name)
			}
			a.printField("", "  %s %s%s", m.TaskID, m.Status, name)
			if m.Error != nil {
				a.printField("", "    %s", indent(a.wrapAt(*m.Error, fieldColumn+4), 4))
			}
		}
		if hidden := step.Hidden(); hidden > 0 {
			a.printField("", "  and %d more; --json lists all", hidden)
		}
	}
}
