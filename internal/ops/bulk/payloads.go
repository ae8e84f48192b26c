package bulk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/internal/envelope"
	"github.com/pgqueue/pgqueue/internal/jsonedit"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	// maxLostPaths bounds the distinct paths of a PayloadChange, because the names of members can be data.
	maxLostPaths = 100
	// maxExampleBytes is the size above which an example leaves out the unchanged members.
	maxExampleBytes = 400
)

// PayloadChange describes what an edit or a copy does to the payloads of its tasks.
type PayloadChange struct {
	// Before and After are the payloads of the task Example: the first that loses members, or else the first that changes, or else the
	// first. They are nil if there is none. Abridged means that they lack the members that stay the same.
	Example       pgqueue.TaskID
	Before, After json.RawMessage
	Abridged      bool
	// Losing counts the tasks that lose members.
	Losing int
	// Encoded counts the tasks whose payloads the client cannot read.
	Encoded int

	lost        map[string]int
	moreLost    bool
	exampleRank int
}

// Lost names the members that are lost, as in "address.street (40), note (1)". It contains users' text.
func (c *PayloadChange) Lost() string {
	paths := slices.SortedFunc(maps.Keys(c.lost), func(a, b string) int { return cmp.Or(c.lost[b]-c.lost[a], cmp.Compare(a, b)) })
	for i, path := range paths {
		if c.Losing > 1 {
			paths[i] = fmt.Sprintf("%s (%d)", path, c.lost[path])
		}
	}
	if c.moreLost {
		paths = append(paths, "and others")
	}
	return strings.Join(paths, ", ")
}

// EditsPayloads reports whether the action has a new payload or a patch.
func (a Action) EditsPayloads() bool { return a.editBytes() > 0 }

func (a Action) editBytes() int {
	if a.edit == nil {
		return 0
	}
	return len(a.edit.Payload) + len(a.edit.Patch) + len(a.edit.MergePatch)
}

// PayloadChange applies the action's edit, in memory, to every task whose status it accepts. It returns nil unless [Action.EditsPayloads].
// With an error, it returns what it has found so far.
func (a Action) PayloadChange(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) (*PayloadChange, error) {
	if !a.EditsPayloads() {
		return nil, nil
	}
	change := &PayloadChange{lost: map[string]int{}}
	var accepted []pgqueue.TaskID
	err := Summaries(ctx, c, ids, func(tasks []pgqueue.TaskSummary) error {
		for _, t := range tasks {
			if slices.Contains(a.From, t.Status) {
				accepted = append(accepted, t.ID)
			}
		}
		return nil
	})
	if err != nil {
		return change, err
	}
	for page := range slices.Chunk(accepted, exportPageSize) {
		tasks, err := c.Payloads(ctx, page, false)
		if err != nil {
			return change, err
		}
		for _, t := range tasks {
			if err := change.add(t, *a.edit); err != nil {
				return change, fmt.Errorf("preview the payload of task %s: %w", t.TaskID, err)
			}
		}
	}
	return change, nil
}

func (c *PayloadChange) add(t pgqueue.TaskPayload, edit pgqueue.PayloadEdit) (err error) {
	after := edit.Payload
	switch {
	case envelope.Is(t.Payload) || envelope.Is(after):
		c.Encoded++
		return nil
	case edit.MergePatch != nil:
		after, err = jsonedit.Merge(t.Payload, edit.MergePatch)
	case edit.Patch != nil:
		after, err = jsonedit.Patch(t.Payload, edit.Patch)
	}
	if errors.Is(err, jsonedit.ErrNotObject) {
		return nil // the database refuses this task, so it loses nothing
	} else if err != nil {
		return err
	}
	compared, err := jsonedit.Compare(t.Payload, after)
	if err != nil {
		return err
	}
	rank := 1
	if lost := compared.Lost(); len(lost) > 0 {
		rank = 3
		c.addLost(lost)
	} else if compared.Changed() {
		rank = 2
	}
	if rank > c.exampleRank {
		c.Example, c.exampleRank = t.TaskID, rank
		c.Before, c.After, c.Abridged, err = compared.Texts(maxExampleBytes)
	}
	return err
}

func (c *PayloadChange) addLost(paths []string) {
	c.Losing++
	for _, path := range paths {
		if c.lost[path] > 0 || len(c.lost) < maxLostPaths {
			c.lost[path]++
		} else {
			c.moreLost = true
		}
	}
}
