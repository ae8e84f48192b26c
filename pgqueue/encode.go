package pgqueue

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf8"
)

// maxValueBytes limits the JSON size of a task's result, its progress, a step's result and a signal's value. It does not apply to payloads:
// their limit is declared per task type, so the database checks it.
const maxValueBytes = 1 << 20

// marshal encodes v as JSON, or returns an ErrInvalidArgument. what names the value in that error, such as "payload".
func marshal(what string, v any) (json.RawMessage, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, &Error{Code: codeInvalidArgument, Message: fmt.Sprintf("%s cannot be encoded as JSON: %v", what, err), err: errors.Join(ErrInvalidArgument, err)}
	}
	return text, nil
}

// encodeValue encodes a result, progress value, step result or signal as JSON. It returns an error if jsonb cannot store that JSON or it
// exceeds maxValueBytes. what names the value in the error.
func encodeValue(what string, v any) (json.RawMessage, error) {
	text, err := marshal(what, v)
	if err != nil {
		return nil, err
	}
	return text, checkJSONSize(what, text, maxValueBytes)
}

// encode returns args as a JSON payload. It returns an error if encoding/json would silently lose data: if it would encode a struct with
// only unexported fields as {}, or replace the bytes of invalid UTF-8. The handler would get other arguments, and different requests could
// be taken for duplicates.
func (t *TaskType[T]) encode(args T) (json.RawMessage, error) {
	payload, err := marshal("payload", args)
	if err != nil {
		return nil, err
	}
	o := &t.options
	// Arguments with only unexported fields are allowed if the type has key functions, because the fields may exist only to compute keys.
	// They are never allowed with UniquePayload, because all tasks would have the payload {} and be duplicates of each other.
	keysReadArgs := o.UniqueWhileActive != nil || o.UniqueRequest != nil || o.ResourceKeys != nil || o.FairnessKey != nil || o.SequenceKey != nil
	onlyForKeys := string(payload) == "{}" && keysReadArgs && !o.UniquePayload
	if !onlyForKeys && bytes.Contains(payload, []byte("{}")) {
		if err := (emptiedSearch{everywhere: o.UniquePayload}).check(reflect.ValueOf(args)); err != nil {
			return nil, err
		}
	}
	if reflect.TypeFor[T]().Kind() == reflect.Interface { // Define could not know the type
		if problem := o.droppedField(reflect.TypeOf(args)); problem != "" {
			return nil, invalidArgument("%s", problem)
		}
	}
	// encoding/json writes U+FFFD for invalid UTF-8, and a custom marshaler may write its escape. Valid text can contain that character too,
	// so if the payload has it, check whether args really contains invalid UTF-8.
	replaced := bytes.ContainsRune(payload, '\ufffd') || bytes.Contains(payload, []byte(`\ufffd`))
	if replaced && hasInvalidUTF8(reflect.ValueOf(args), map[reflect.Value]bool{}) {
		return nil, invalidArgument("a string is not valid UTF-8, so JSON would alter it: use []byte for binary data, or strings.ToValidUTF8")
	}
	return payload, nil
}

// hasInvalidUTF8 reports whether any string in v that encoding/json would encode is invalid UTF-8. seen holds the values already visited,
// so that the recursion ends on cyclic data. json.Marshal rejects most cycles, but not one inside a value with a custom marshaler.
func hasInvalidUTF8(v reflect.Value, seen map[reflect.Value]bool) bool {
	if !v.IsValid() || v.IsZero() || seen[v] {
		return false
	}
	seen[v] = true
	if v.Kind() != reflect.Interface && v.CanInterface() {
		switch m := v.Interface().(type) {
		case encoding.TextAppender:
			text, err := m.AppendText(nil)
			return err == nil && !utf8.Valid(text)
		case encoding.TextMarshaler:
			text, err := m.MarshalText()
			return err == nil && !utf8.Valid(text)
		}
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return hasInvalidUTF8(v.Elem(), seen)
	case reflect.Struct:
		for field, content := range v.Fields() {
			if (field.IsExported() || field.Anonymous) && field.Tag.Get("json") != "-" && hasInvalidUTF8(content, seen) {
				return true
			}
		}
	case reflect.Map, reflect.Slice, reflect.Array:
		if v.Kind() != reflect.Map && v.Type().Elem().Kind() == reflect.Uint8 {
			return false
		}
		for key, content := range v.Seq2() {
			if hasInvalidUTF8(key, seen) || hasInvalidUTF8(content, seen) {
				return true
			}
		}
	default:
		return v.Kind() == reflect.String && !utf8.ValidString(v.String())
	}
	return false
}
