package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// origin is the field originField of an exported line.
type origin struct {
	ID          pgqueue.TaskID `json:"id"`
	Latest      bool           `json:"latest"`
	RequestedAt time.Time      `json:"requested_at"`
}

var errNotReplaced = errors.New("not replaced")

// replaceOriginal replaces the task that a line was exported from by a copy with the line's corrections. If the task has a copy already,
// it returns that as REUSED, so that an interrupted import can be repeated.
func replaceOriginal(ctx context.Context, c *pgqueue.Client, line []byte, from origin) (none pgqueue.Receipt, _ error) {
	if from.ID == (pgqueue.TaskID{}) {
		return none, fmt.Errorf("%w: the line has no origin; export its task again", errNotReplaced)
	}
	ids := []pgqueue.TaskID{from.ID}
	// The hash is read first, so that the copy fails if the payload changes after any of the other reads.
	hashes, hashErr := c.Payloads(ctx, ids, true)
	exported, exportErr := c.ExportTasksWithOrigin(ctx, ids)
	explained, explainErr := c.ExplainCopies(ctx, ids, nil)
	switch err := errors.Join(hashErr, exportErr, explainErr); {
	case err != nil:
		return none, err
	case len(hashes) == 0 || len(exported) == 0 || len(explained) == 0:
		return none, fmt.Errorf("%w: task %s does not exist in this namespace", errNotReplaced, from.ID)
	case explained[0].EarlierCopyID != nil:
		return copyReceipt(ctx, c, *explained[0].EarlierCopyID)
	case !explained[0].Replaceable:
		return none, fmt.Errorf("%w: task %s has succeeded, or a newer one has superseded it", errNotReplaced, from.ID)
	}
	var now struct{ Origin origin }
	if err := json.Unmarshal(exported[0].Request, &now); err != nil {
		return none, err
	}
	if from.Latest && now.Origin.RequestedAt.After(from.RequestedAt) || !from.Latest && now.Origin.Latest {
		return none, fmt.Errorf("%w: task %s has got a newer payload since the export", errNotReplaced, from.ID)
	}
	options, err := corrections(exported[0].Request, line)
	if err != nil {
		return none, err
	}
	options.DiscardOriginal, options.OldPayloadHash = true, hashes[0].Hash
	return c.CopyTask(ctx, from.ID, options)
}

func copyReceipt(ctx context.Context, c *pgqueue.Client, id pgqueue.TaskID) (pgqueue.Receipt, error) {
	receipt := pgqueue.Receipt{TaskID: id, Disposition: pgqueue.Reused}
	tasks, err := c.ListTasks(ctx, []pgqueue.TaskID{id})
	for _, t := range tasks {
		receipt.Status, receipt.Queue = t.Status, t.Queue
	}
	return receipt, err
}

// corrections returns the payload of the item corrected, and the options in which it differs from original. The others are left to the
// copy, which takes anew the keys that came from the payload.
func corrections(original, corrected []byte) (o pgqueue.CopyOptions, err error) {
	var before, after map[string]json.RawMessage
	if err := errors.Join(json.Unmarshal(original, &before), json.Unmarshal(corrected, &after)); err != nil {
		return o, err
	}
	if o.Payload = after["payload"]; o.Payload == nil {
		o.Payload = json.RawMessage("null")
	}
	changed := map[string]json.RawMessage{}
	for name := range before {
		if after[name] == nil {
			changed[name] = json.RawMessage("null")
		}
	}
	for name, value := range after {
		if !sameJSON(before[name], value) {
			changed[name] = value
		}
	}
	delete(changed, "payload")
	delete(changed, originField)
	if len(changed) > 0 {
		o.Options, err = json.Marshal(changed)
	}
	return o, err
}

func sameJSON(a, b []byte) bool {
	var values [2]any
	for i, text := range [][]byte{a, b} {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		if d.Decode(&values[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(values[0], values[1])
}
