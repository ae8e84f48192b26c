package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// origin is the field originField of an exported line.
type origin struct {
	ID          pgqueue.TaskID `json:"id,omitzero"`
	Latest      bool           `json:"latest,omitzero"`
	RequestedAt time.Time      `json:"requested_at,omitzero"`
	OnDuplicate string         `json:"on_duplicate,omitzero"`
	// Window means that the type takes a window key from the payload. Only the origin finds the window of an earlier import.
	Window bool `json:"window,omitzero"`
}

// parsedLine is a valid line of a file.
type parsedLine struct {
	line, number int // number is that of the item in a JSON array
	request      pgqueue.Request
	from         origin
}

var errNoOrigin = errors.New("the line has no origin: export its task with --with-origin")

// replaceOriginals discards the tasks of all lines and enqueues the lines, or does neither.
func (b *lineEnqueuer) replaceOriginals(ctx context.Context) (err error) {
	if b.failed > 0 {
		return fmt.Errorf("%s failed; nothing was changed", plural(b.failed, b.noun()))
	}
	requests, origins := make([]pgqueue.Request, len(b.replacements)), make([]json.RawMessage, len(b.replacements))
	for i, r := range b.replacements {
		requests[i] = r.request
		if origins[i], err = json.Marshal(r.from); err != nil {
			return err
		}
	}
	// The call does not wait for a producer's open transaction, so the pauses do.
	receipts, err := retryRaces(ctx, 500*time.Millisecond, func() ([]pgqueue.Receipt, error) {
		return b.client.ReplaceOriginals(ctx, requests, origins)
	})
	if err != nil {
		return err
	}
	for i, r := range b.replacements {
		if err := b.accept(r, receipts[i]); err != nil {
			return err
		}
	}
	return nil
}
