package demo

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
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

// readNDJSON creates an event for each line that is a JSON object. It stops after limit events, unless limit is 0.
func readNDJSON(r io.Reader, fields keyFields, limit int) (input, error) {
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
	first := true
	err := lines(r, func(line []byte) bool {
		if first {
			line, first = bytes.TrimPrefix(line, []byte("\ufeff")), false
		}
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			return true
		}
		e, ok := parseObject(line, fields)
		if !ok {
			in.skipped++
			return true
		}
		in.events = append(in.events, e)
		return limit <= 0 || len(in.events) < limit
	})
	return in, err
}

// parseObject creates an event from a line, or returns false if the line is not a JSON object. If a key's field is missing, null or empty,
// the event does not get that key. An event with neither key is deduplicated by its whole payload.
func parseObject(line []byte, fields keyFields) (event, bool) {
	if line[0] != '{' || !json.Valid(line) {
		return event{}, false
	}
	return event{payload: line, activeKey: jsonField(line, fields.active), windowKey: jsonField(line, fields.window)}, true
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
