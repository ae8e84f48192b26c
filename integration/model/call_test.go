package model_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"
)

const (
	readCommitted  = "read committed"
	repeatableRead = "repeatable read"
	serializable   = "serializable"

	namespace = "default"
	day       = 24 * time.Hour

	// deleteByHand stands for a plain DELETE of a task. All other operations are calls of public SQL functions.
	deleteByHand = "delete"
)

// args holds the named arguments of a SQL call, or the fields of one item of a batch.
type args map[string]any

// arg returns an argument, or the zero value if it is absent.
func arg[T any](a args, name string) T {
	var zero T
	return argOr(a, name, zero)
}

func argOr[T any](a args, name string, fallback T) T {
	if value, ok := a[name]; ok {
		return value.(T)
	}
	return fallback
}

func (a args) has(name string) bool { return a[name] != nil }

// payload is the payload of a generated task. V identifies the enqueue request. K is the active key of task types that declare an
// active_key_selector.
type payload struct {
	K string `json:"k"`
	V int    `json:"v"`
}

// call is one database operation. For calls that enqueue tasks or report outcomes, items holds the arguments of each task, even if the
// function takes only one task.
type call struct {
	function string
	args     args
	items    []args
}

func newCall(function string, a args) *call { return &call{function: function, args: a} }

func (c *call) enqueues() bool {
	return strings.Contains(c.function, "enqueue") || c.function == "open_group" || c.function == "run_schedule_now" ||
		c.function == "spawn_children"
}

func (c *call) prunes() bool {
	return strings.HasPrefix(c.function, "prune") || c.function == "maintain"
}

// outcome returns "complete", "fail" or "snooze" if c calls that function or its _many form. Otherwise it returns "".
func (c *call) outcome() string {
	if len(c.items) == 0 || c.enqueues() {
		return ""
	}
	return strings.TrimSuffix(c.function, "_many")
}

// sql renders the call with literals, so that a failed history reads as a script.
func (c *call) sql() string {
	all := args{}
	maps.Copy(all, c.args)
	switch {
	case c.function == deleteByHand:
		return "delete from pgqueue.task where namespace = " + literal(namespace) + " and id = " + literal(all["task_id"])
	case c.function == "enqueue_many" || c.function == "spawn_children":
		all["items"] = toJSON(c.items)
	case c.function == "open_group":
		all["task"] = toJSON(c.items[0])
	case c.function == "run_schedule_now":
		declare := newCall("declare_schedule", args{"name": "s", "task": toJSON(c.items[0]), "every": day})
		return declare.sql() + "; select to_json(r) from pgqueue.run_schedule_now('s') r"
	case c.function == "enqueue_arrays" || strings.HasSuffix(c.function, "_many"):
		maps.Copy(all, columns(c.items))
	case len(c.items) == 1:
		maps.Copy(all, c.items[0])
		delete(all, "unique") // implied by the function's name
	}
	var list []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		list = append(list, name+" => "+literal(all[name]))
	}
	return fmt.Sprintf("select to_json(r) from pgqueue.%s(%s) r", c.function, strings.Join(list, ", "))
}

var irregularPlurals = args{
	"priority": "priorities", "delay_at_most": "delays_at_most", "max_attempts": "max_attempts",
	"resource_keys": "resource_keys", "metadata": "metadata", "retry_after": "retry_after", "discard": "discard",
	"window_key_only": "window_keys_only",
}

// columns transposes items into one array per argument.
func columns(items []args) args {
	names, arrays := args{}, args{}
	for _, item := range items {
		maps.Copy(names, item)
	}
	for name := range names {
		column := make([]any, len(items))
		for i, item := range items {
			column[i] = item[name]
		}
		plural := argOr(irregularPlurals, name, name+"s")
		arrays[plural] = column
		if name == "payload" || name == "metadata" || name == "resource_keys" {
			arrays[plural] = toJSON(column)
		}
	}
	return arrays
}

func literal(value any) string { return "'" + strings.ReplaceAll(text(value), "'", "''") + "'" }

// text returns PostgreSQL's input form of a value.
func text(value any) string {
	switch v := value.(type) {
	case nil:
		return "null"
	case time.Duration:
		return fmt.Sprintf("%.10g s", v.Seconds())
	case time.Time:
		return v.UTC().Format(time.RFC3339Nano)
	case payload:
		return toJSON(v)
	}
	if list := reflect.ValueOf(value); list.Kind() == reflect.Slice {
		elements := make([]string, list.Len())
		for i := range elements {
			elements[i] = text(list.Index(i).Interface())
		}
		return "{" + strings.Join(elements, ",") + "}"
	}
	return fmt.Sprint(value)
}

// MarshalJSON writes durations as intervals.
func (a args) MarshalJSON() ([]byte, error) {
	members := map[string]any(maps.Clone(a))
	for name, value := range a {
		if _, ok := value.(time.Duration); ok {
			members[name] = text(value)
		}
	}
	return json.Marshal(members)
}

func toJSON(value any) string {
	encoded, err := json.Marshal(value)
	must(err)
	return string(encoded)
}
