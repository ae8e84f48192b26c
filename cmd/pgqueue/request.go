package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/internal/jsonb"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// request holds the unparsed fields of one enqueue request, keyed by field name. They are read from a line of JSON or from flags.
type request map[string]json.RawMessage

// originField is the field of an exported line that names its task. It is no part of a pgqueue.Request; see pgqueue.Client.Import.
const originField = "origin"

// maxFieldBytes limits the JSON of each field of a line, except the payload and metadata, before it is parsed. The longest valid fields
// have 16 resource keys, which fit even if all their characters are escaped.
const maxFieldBytes = 64 << 10

// requestField describes one field of a request. name is the field's key in a line of JSON. With dashes instead of underscores, it is also
// the name of the flag.
type requestField struct {
	name, kind string
	field      func(r *pgqueue.Request) any
	// zeroMessage, if not empty, is the error text for a field that is explicitly set to its zero value. Such a value is rejected because
	// the client would treat it as "not set".
	zeroMessage string
	usage       string // the flag's help text; empty if the field has no flag
}

const (
	kindText     = "text"
	kindKey      = "key"
	kindJSON     = "JSON"
	kindInt      = "number"
	kindDuration = "duration"
	kindTime     = "time"
	kindBool     = ""
)

var requestFields = []requestField{
	{"task", kindText, func(r *pgqueue.Request) any { return &r.TaskName }, "", ""},
	{"payload", kindJSON, func(r *pgqueue.Request) any { return &r.Payload }, "", "any JSON value, or - to read it from stdin (default null)"},
	{"unique", kindBool, func(r *pgqueue.Request) any { return &r.Unique }, "", "deduplicate against pending tasks with the same name, queue and payload"},
	{"active_key", kindKey, func(r *pgqueue.Request) any { return &r.ActiveKey }, "it is empty, a key is 1 to 512 bytes", "deduplicate against pending tasks with this key"},
	{"window_key", kindKey, func(r *pgqueue.Request) any { return &r.WindowKey }, "it is empty, a key is 1 to 512 bytes", "idempotency key: deduplicate requests for the duration of --window"},
	{"window", kindDuration, func(r *pgqueue.Request) any { return &r.Window }, "it must be positive", "how long --window-key lasts"},
	{"window_key_only", kindBool, func(r *pgqueue.Request) any { return &r.WindowKeyOnly }, "", "treat any request with the same --window-key as a duplicate, even if it differs"},
	{"latest", kindBool, func(r *pgqueue.Request) any { return &r.Latest }, "", "replace the payload of the key's waiting task, or enqueue a successor if it is running"},
	{"reuse", kindBool, func(r *pgqueue.Request) any { return &r.Reuse }, "", ""},
	{"queue", kindText, func(r *pgqueue.Request) any { return &r.Queue }, "it is empty", `(default "default")`},
	{"priority", kindInt, func(r *pgqueue.Request) any { return &r.Priority }, "", "-100 to 100, higher first (default 0)"},
	{"fairness_key", kindKey, func(r *pgqueue.Request) any { return &r.FairnessKey }, "it is empty, a key is 1 to 512 bytes", "take turns with the other keys of the queue, such as tenant:42"},
	{"sequence_key", kindKey, func(r *pgqueue.Request) any { return &r.SequenceKey }, "it is empty, a key is 1 to 512 bytes", "run after the earlier tasks with this key, such as customer:42"},
	{"continue_sequence", kindBool, func(r *pgqueue.Request) any { return &r.ContinueSequence }, "", "do not halt the sequence if this task ends unsuccessfully"},
	{"delay", kindDuration, func(r *pgqueue.Request) any { return &r.Delay }, "", "minimum delay before the task starts; with --latest, 0 makes the waiting task due"},
	{"delay_at_most", kindDuration, func(r *pgqueue.Request) any { return &r.DelayAtMost }, "it must be positive", "with --latest, the longest a task can be postponed after its creation"},
	{"run_after", kindTime, func(r *pgqueue.Request) any { return &r.RunAfter }, "", "earliest start time, such as 2030-01-31T09:00:00Z"},
	{"scheduled_at", kindTime, func(r *pgqueue.Request) any { return &r.ScheduledAt }, "", "logical time of the task (default: its start time)"},
	{"expires_after", kindDuration, func(r *pgqueue.Request) any { return &r.ExpiresAfter }, "it must be positive", "start no attempt later than this after the task is first due (default never)"},
	{"expires_at", kindTime, func(r *pgqueue.Request) any { return &r.ExpiresAt }, "it must be after the year 1", "start no attempt at or after this time"},
	{"max_attempts", kindInt, func(r *pgqueue.Request) any { return &r.MaxAttempts }, "it is 0, it must be from 1 to 10000", "1 to 10000 (default 10)"},
	{"backoff", kindDuration, func(r *pgqueue.Request) any { return &r.Backoff }, "it must be positive", "delay before a retry, doubled for each later one; never more than --max-backoff (default 5s)"},
	{"max_backoff", kindDuration, func(r *pgqueue.Request) any { return &r.MaxBackoff }, "it must be positive", "maximum delay between attempts (default 1h, or --backoff if that is longer)"},
	{"timeout", kindDuration, func(r *pgqueue.Request) any { return &r.Timeout }, "it must be positive", "time limit per attempt (default none)"},
	{"lease", kindDuration, func(r *pgqueue.Request) any { return &r.Lease }, "it must be positive", ""},
	{"metadata", kindJSON, func(r *pgqueue.Request) any { return &r.Metadata }, "", "a JSON value to store with the task"},
	{"resource_keys", "", func(r *pgqueue.Request) any { return &r.ResourceKeys }, "", ""},
	{"resource_costs", "", func(r *pgqueue.Request) any { return &r.ResourceCosts }, "", ""},
	{"no_wait", kindBool, func(r *pgqueue.Request) any { return &r.NoWait }, "", "do not wait for another transaction that holds the key"},
}

func (m requestField) flag() string { return strings.ReplaceAll(m.name, "_", "-") }

// fromSQL converts a field from the form that the SQL function enqueue_many accepts to the form in requestFields. For example, task_name
// becomes task. It returns an error for options of enqueue_many that an input file does not support, and returns all other fields
// unchanged.
func fromSQL(name string, value json.RawMessage) (string, json.RawMessage, error) {
	switch name {
	case "task_name":
		return "task", value, nil
	case "window_length":
		return "window", value, nil
	case "on_duplicate":
		if strings.EqualFold(strings.TrimSpace(unquoted(value)), "LATEST") {
			value = json.RawMessage("true")
		} else if strings.EqualFold(strings.TrimSpace(unquoted(value)), "REUSE") {
			return "reuse", json.RawMessage("true"), nil
		} else if string(value) != "null" {
			return "", nil, errors.New("on_duplicate: only LATEST or REUSE can be set here; omit it for the task type's setting")
		}
		return "latest", value, nil
	case "after", "needs_success":
		return "", nil, fmt.Errorf("%s: the tasks of a file are enqueued separately; use pgqueue.enqueue_many for dependencies", name)
	}
	return name, value, nil
}

// parseLine parses a JSON object into a request. Unknown and duplicate fields are errors. A field whose value is null counts as not set,
// except for payload and metadata, which accept any JSON value.
func parseLine(line []byte) (request, error) {
	if err := parse.CheckJSON(line); err != nil {
		return nil, fmt.Errorf("it is not valid JSON: %w", err)
	}
	if line[0] != '{' {
		return nil, errors.New(`it must be a JSON object such as {"task":"hello","payload":{"n":1}}`)
	}
	r, seen := request{}, map[string]bool{}
	for key, value := range jsonb.Members(line) {
		name := unquoted(key)
		if name != "payload" && name != "metadata" && len(value) > maxFieldBytes {
			return nil, fmt.Errorf("%.100s: it has %d bytes, at most %d are allowed", name, len(value), maxFieldBytes)
		}
		name, value, err := fromSQL(name, value)
		if err != nil {
			return nil, err
		}
		if seen[name] {
			return nil, fmt.Errorf("duplicate field %q", name)
		}
		seen[name] = true
		i := slices.IndexFunc(requestFields, func(m requestField) bool { return m.name == name })
		if i < 0 && name != originField {
			return nil, unknownField(name)
		}
		if string(value) != "null" || i >= 0 && requestFields[i].kind == kindJSON {
			r[name] = value
		}
	}
	return r, nil
}

func unknownField(name string) error {
	known := make([]string, len(requestFields))
	for i, m := range requestFields {
		known[i] = m.name
	}
	return fmt.Errorf("unknown field %.100q; valid fields are %s", name, strings.Join(known, ", "))
}

// withDefaults returns the defaults, overridden by the fields of r.
func (r request) withDefaults(defaults request) request {
	if len(defaults) == 0 {
		return r
	}
	merged := maps.Clone(defaults)
	for _, pair := range [][2]string{{"delay", "run_after"}, {"expires_after", "expires_at"}} {
		if r[pair[0]] != nil || r[pair[1]] != nil { // the two fields are mutually exclusive, so setting either drops the defaults of both
			delete(merged, pair[0])
			delete(merged, pair[1])
		}
	}
	maps.Copy(merged, r)
	return merged
}

// build converts the fields to a pgqueue.Request. It fails if a value does not parse, the task name is missing, or a field is explicitly
// zero although it must not be (see requestField.zeroMessage), in that order of precedence.
func (r request) build() (built pgqueue.Request, zeroErr error) {
	for _, m := range requestFields {
		value, given := r[m.name]
		if !given {
			continue
		}
		if err := m.set(&built, value); err != nil {
			return built, fmt.Errorf("%s: %w", m.name, err)
		}
		if zeroErr == nil && m.zeroMessage != "" && reflect.ValueOf(m.field(&built)).Elem().IsZero() {
			zeroErr = fmt.Errorf("%s: %s", m.name, m.zeroMessage)
		}
	}
	if r["delay"] != nil { // so that zero is sent too
		pgqueue.WithDelay(built.Delay)(&built)
	}
	if built.TaskName == "" {
		return built, errors.New("task: it is required")
	}
	return built, zeroErr
}
