// Package resource formats the state of a resource key.
//
// It is an implementation detail of the CLI and web UI, exported only for compatibility. Do not use it in new
// code.
package resource

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Key is a resource key, or a class of them such as tenant:*.
type Key struct {
	pgqueue.ScopeState
	// Tasks run and take up the key's places, the oldest first.
	Tasks []Task
}

// Task is one that runs.
type Task struct {
	ID        uuid.UUID `json:"id"`
	Name      string    `json:"name"`
	Worker    string    `json:"worker"`
	StartedAt time.Time `json:"started_at"`
}

// Explain asks the database about a key.
func Explain(ctx context.Context, c *pgqueue.Client, key string) (k Key, err error) {
	if k.ScopeState, err = c.ExplainScope(ctx, key); err != nil {
		return k, err
	}
	if err := json.Unmarshal(k.Holders, &k.Tasks); err != nil {
		return k, fmt.Errorf("read the holders of resource key %s: %w", key, err)
	}
	return k, nil
}

// WaitedFor is the resource key that keeps a task back, if one does.
func WaitedFor(status pgqueue.TaskStatus, waitsFor *string) (key string, found bool) {
	reason := waits.Parse(waitsFor)
	if status != pgqueue.Ready || reason.Kind != waits.Key {
		return "", false
	}
	return reason.Key, true
}

// Class tells whether it stands for many keys.
func (k Key) Class() bool { return k.Running == nil }

// Places is how many tasks may run at once; empty where only a rate limits them.
func (k Key) Places() string {
	if k.Rate != nil && k.Capacity == unlimited {
		return ""
	}
	return strconv.Itoa(k.Capacity)
}

// unlimited is the capacity of a key that has a rate alone.
const unlimited = 1000

// Starts is how many tasks may start within which time; empty without such a limit.
func (k Key) Starts() string {
	if k.Rate == nil {
		return ""
	}
	return fmt.Sprintf("%d in %s", *k.Rate, length(*k.Per))
}

// State says whether a task may start now, and if not, why. span writes a length of time.
func (k Key) State(span func(time.Duration) string) string {
	switch {
	case k.OpensAt != nil:
		return "No task may start for another " + span(time.Until(*k.OpensAt)) + "."
	case k.Capacity == 0:
		return "No task may start: the capacity is 0."
	case k.Class():
		return "The limits apply to each key separately."
	case *k.Running < k.Capacity || len(k.Tasks) == 0:
		return "It has free capacity."
	}
	first := k.Tasks[0]
	ran := span(time.Since(first.StartedAt)) + " at " + first.Worker
	if *k.Running == 1 {
		return fmt.Sprintf("Its only slot is in use: task %s has run for %s.", first.ID, ran)
	}
	return fmt.Sprintf("%d of %d slots are in use: task %s has run longest, for %s.", *k.Running, k.Capacity, first.ID, ran)
}

// length writes a time span as it was declared: 1m, not 1m0s.
func length(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
