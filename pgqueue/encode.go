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

// encode returns args as a JSON payload. It returns an error in two cases in which encoding/json would silently lose data. The first is a
// struct with only unexported fields, which is encoded as {}. The second is invalid UTF-8 in a type with UniquePayload. encoding/json
// replaces the invalid bytes, so different arguments could get the same payload and be treated as duplicates.
//
// A nested struct of that kind, and invalid UTF-8 in another type, are only problems. They matter for any type, because the database may
// have a declaration that takes a key from the payload.
func (t *TaskType[T]) encode(args T) (payload json.RawMessage, problems []keyProblem, err error) {
	if payload, err = marshal("payload", args); err != nil {
		return nil, nil, err
	}
	o := &t.options
	// Arguments with only unexported fields are allowed if the type has key functions, because the fields may exist only to compute keys.
	// They are never allowed with UniquePayload, because all tasks would have the payload {} and be duplicates of each other.
	keysReadArgs := o.UniqueWhileActive != nil || o.UniqueRequest != nil || o.ResourceKeys != nil || o.FairnessKey != nil || o.SequenceKey != nil
	const remedy = "export them or implement json.Marshaler"
	if string(payload) == "{}" && onlyUnexported(args) {
		if o.UniquePayload || !keysReadArgs {
			return nil, nil, invalidArgument("%T has only unexported fields, so its payload is always {}: %s", args, remedy)
		}
	} else if bytes.Contains(payload, []byte("{}")) {
		if lost := emptiedStruct(reflect.ValueOf(args), map[reflect.Value]bool{}); lost != nil {
			problems = append(problems, lossyPayload(fmt.Sprintf("%s has only unexported fields: %s", lost, remedy)))
		}
	}
	if o.UniquePayload && reflect.TypeFor[T]().Kind() == reflect.Interface { // Define could not know the type
		problems = append(problems, droppedFieldProblems(reflect.TypeOf(args))...)
	}
	// encoding/json writes \ufffd for invalid UTF-8. A valid json.RawMessage can contain that escape too, so if the payload has it, check
	// whether args really contains invalid UTF-8.
	if bytes.Contains(payload, []byte(`\ufffd`)) && hasInvalidUTF8(reflect.ValueOf(args), map[reflect.Value]bool{}) {
		if o.UniquePayload {
			return nil, nil, invalidArgument(
				"a string is not valid UTF-8, so UniquePayload cannot tell it from others: use []byte for binary data")
		}
		problems = append(problems, lossyPayload("a string is not valid UTF-8: use []byte for binary data"))
	}
	return payload, problems, nil
}

// onlyUnexported reports whether args is a struct that holds data but has no field that JSON could encode.
func onlyUnexported(args any) bool {
	v := reflect.Indirect(reflect.ValueOf(args))
	if _, custom := args.(json.Marshaler); custom || v.Kind() != reflect.Struct || v.IsZero() {
		return false
	}
	for _, field := range reflect.VisibleFields(v.Type()) {
		if field.IsExported() {
			return false
		}
	}
	return true
}

// hasInvalidUTF8 reports whether any string in v that encoding/json would encode is invalid UTF-8. seen holds the values already visited,
// so that the recursion ends on cyclic data. json.Marshal rejects most cycles, but not one inside a value with a custom marshaler.
func hasInvalidUTF8(v reflect.Value, seen map[reflect.Value]bool) bool {
	if !v.IsValid() || v.IsZero() || seen[v] {
		return false
	}
	seen[v] = true
	if v.Kind() != reflect.Interface && v.CanInterface() {
		if m, ok := reflect.TypeAssert[encoding.TextMarshaler](v); ok {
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
