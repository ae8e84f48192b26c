package demo

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/pgqueue/pgqueue/internal/parse"
)

// The default JSON fields from which the demo reads each line's active key and window key.
const (
	DefaultActiveKeyField = "object"
	DefaultWindowKeyField = "id"
)

// keyFields are the dot-separated paths of the JSON fields that hold the keys.
type keyFields struct {
	active, window string
}

// readEvents creates an event for each record that is a JSON object, and skips the others. It stops after limit events, unless limit is 0.
func readEvents(r io.Reader, fields keyFields, limit int) (input, error) {
	if fields.active == "" {
		fields.active = DefaultActiveKeyField
	}
	if fields.window == "" {
		fields.window = DefaultWindowKeyField
	}
	in := input{
		task: "event",
		keys: fmt.Sprintf("active key: field %q; window key: field %q", fields.active, fields.window),
	}
	for record, err := range parse.Records(r) {
		if err != nil {
			return input{}, err
		}
		e, err := parseObject(record.JSON, fields)
		if err != nil {
			if in.skipped++; in.skipped == 1 {
				in.firstSkipped = fmt.Errorf("line %d: %w", record.Line, err)
			}
			continue
		}
		if in.events = append(in.events, e); len(in.events) == limit {
			break
		}
	}
	if len(in.events) == 0 {
		return input{}, cmp.Or(in.firstSkipped, errors.New("the file has no JSON object"))
	}
	return in, nil
}

// parseObject creates an event from a JSON object. If a key's field is missing, null or empty, the event does not get that key. An event
// with neither key is deduplicated by its whole payload.
func parseObject(text []byte, fields keyFields) (event, error) {
	if err := parse.CheckJSON(text); err != nil {
		return event{}, fmt.Errorf("it is not valid JSON: %w", err)
	}
	if text[0] != '{' {
		return event{}, errors.New("it is not a JSON object")
	}
	return event{payload: text, activeKey: jsonField(text, fields.active), windowKey: jsonField(text, fields.window)}, nil
}

// jsonField returns the value at a dot-separated path in a JSON object, for use as an active or window key: a string's contents, or the
// JSON text of any other value. It returns "" if the field is missing, null or empty. For the path a.b, a field named "a.b" takes
// precedence over the field b inside a.
func jsonField(object []byte, path string) string {
	var members map[string]json.RawMessage
	if json.Unmarshal(object, &members) != nil {
		return "" // not an object, so it has no fields
	}
	value, ok := members[path]
	if !ok {
		step, rest, more := strings.Cut(path, ".")
		if !more {
			return ""
		}
		return jsonField(members[step], rest)
	}
	var text string
	if json.Unmarshal(value, &text) == nil { // JSON null also decodes without error, and leaves text empty
		if text == "" {
			return ""
		}
		return fitKey(text)
	}
	var compact bytes.Buffer
	if json.Compact(&compact, value) != nil {
		return ""
	}
	return fitKey(compact.String())
}
