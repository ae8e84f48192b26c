// Package remedy reads the actions of a finding, from which the CLI makes commands and the web UI buttons.
package remedy

import (
	"bytes"
	"encoding/json"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// Action is an element of [pgqueue.Finding.Actions], which describes the fields.
type Action struct {
	Name      string `json:"action"`
	Statement string `json:"statement"`

	TaskID        string   `json:"task_id"`
	Options       []string `json:"options"`
	Statuses      []string `json:"statuses"`
	TaskNames     []string `json:"task_names"`
	Queue         string   `json:"queue"`
	ErrorContains string   `json:"error_contains"`
	FairnessKey   string   `json:"fairness_key"`
	ResourceKey   string   `json:"resource_key"`
	Schedule      string   `json:"schedule"`
	Capacity      *int64   `json:"capacity"`
	Rate          *int64   `json:"rate"`
	Per           string   `json:"per"`
}

// Actions returns the actions of a finding. It leaves out any with a member that Action lacks, because a newer schema may have narrowed
// the action with that member.
func Actions(f pgqueue.Finding) (known []Action) {
	var all []json.RawMessage
	if json.Unmarshal(f.Actions, &all) != nil {
		return nil // the column is null
	}
	for _, text := range all {
		var a Action
		decoder := json.NewDecoder(bytes.NewReader(text))
		if decoder.DisallowUnknownFields(); decoder.Decode(&a) == nil {
			known = append(known, a)
		}
	}
	return known
}
