// Package waits parses the values of task_view.waits_for and explain_task, and describes them for the CLI and the web UI.
package waits

import (
	"strings"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// Kind says what sort of thing a task waits for.
type Kind int

// The kinds, with the text that each is parsed from.
const (
	None         Kind = iota // null or empty
	Unknown                  // a form from a newer schema
	Key                      // key K
	Task                     // task ID
	Member                   // member ID
	GroupOpen                // group ID open
	GroupSuccess             // group ID success
	GroupEnd                 // group ID end
	Sleep                    // sleep NAME
	Signal                   // signal NAME
	Children                 // children NAME
	Sequence                 // sequence K
	Pause                    // pause type NAME, pause fairness KEY
)

// Reason is one thing that a task waits for.
type Reason struct {
	Kind Kind
	// Key is the resource key or the sequence key, for those kinds.
	Key string
	// ID is the task, member or group, for the kinds that name one.
	ID uuid.UUID

	text string
}

// kinds maps the words before and after the ID in a waits_for value, such as "group ID open", to its Kind.
var kinds = map[[2]string]Kind{
	{"task", ""}: Task, {"member", ""}: Member, {"group", "open"}: GroupOpen, {"group", "success"}: GroupSuccess, {"group", "end"}: GroupEnd,
}

// Parse parses a nullable waits_for value.
func Parse(waitsFor *string) Reason {
	if waitsFor == nil || *waitsFor == "" {
		return Reason{}
	}
	word, rest, _ := strings.Cut(*waitsFor, " ")
	switch word {
	case "key":
		return Reason{Kind: Key, Key: rest}
	case "sequence":
		return Reason{Kind: Sequence, Key: rest, text: "its turn in sequence " + rest}
	case "pause":
		if name, ok := strings.CutPrefix(rest, "type "); ok {
			return Reason{Kind: Pause, text: "task type " + name + " to be resumed"}
		}
		if key, ok := strings.CutPrefix(rest, "fairness "); ok {
			return Reason{Kind: Pause, text: "fairness key " + key + " to be resumed"}
		}
	case "sleep":
		return Reason{Kind: Sleep, text: "the end of sleep " + rest}
	case "signal":
		return Reason{Kind: Signal, text: *waitsFor}
	case "children":
		return Reason{Kind: Children, text: "its children (" + rest + ")"}
	}
	subject, state, _ := strings.Cut(rest, " ")
	kind := kinds[[2]string{word, state}]
	if id, err := uuid.Parse(subject); err == nil && kind != None {
		return Reason{Kind: kind, ID: id}
	}
	return Reason{Kind: Unknown, text: *waitsFor}
}

// ForKey returns the waits_for value of a task that waits for a resource key.
func ForKey(key string) *string { return new("key " + key) }

// ParseAll parses the reasons that explain_task returns.
func ParseAll(waitsFor []string) []Reason {
	reasons := make([]Reason, len(waitsFor))
	for i := range waitsFor {
		reasons[i] = Parse(&waitsFor[i])
	}
	return reasons
}

// OfGroup reports whether the reason is the task's group or one of its members.
func (r Reason) OfGroup() bool {
	return r.Kind == Member || r.Kind == GroupOpen || r.Kind == GroupSuccess || r.Kind == GroupEnd
}

// HasTimeout reports whether the task waits for a signal or for children. Its due time is then the deadline of that wait, which run_now
// does not change.
func (r Reason) HasTimeout() bool { return r.Kind == Signal || r.Kind == Children }

// NamesOtherTask reports whether ID is a task other than the waiting one.
func (r Reason) NamesOtherTask() bool { return r.Kind == Task || r.Kind == Member }

// String describes the reason in words that can follow "waits for".
func (r Reason) String() string {
	switch r.Kind {
	case Key:
		return "resource key " + r.Key
	case Task:
		return "the end of older task " + r.ID.String()
	case Member:
		return "a retry of member " + r.ID.String()
	case GroupOpen:
		return "its group to be sealed"
	case GroupSuccess:
		return "all members of its group to succeed"
	case GroupEnd:
		return "all members of its group to end"
	default:
		return r.text
	}
}

// Describe says what a READY task waits for, or which group member caused a task to be discarded. In other cases it returns "": a task that
// has ended waits for nothing, and keeps its waits_for value only in case it is retried.
func (r Reason) Describe(status gen.TaskStatus) string {
	switch {
	case r.Kind == Member && status != gen.TaskStatusReady:
		return "because " + r.ID.String() + " did not succeed"
	case r.Kind == None || status != gen.TaskStatusReady:
		return ""
	case r.Kind == GroupOpen:
		return "waits until its group is sealed"
	case r.Kind == GroupSuccess:
		return "waits until all members of its group have succeeded"
	case r.Kind == GroupEnd:
		return "waits until all members of its group have ended"
	}
	return "waits for " + r.String()
}
