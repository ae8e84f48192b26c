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

// maxValueBytes limits results, progress, steps and signals. A payload's limit belongs to its type, so the database checks it.
const maxValueBytes = 1 << 20

// marshal encodes a value that a task stores. what names the value in the error.
func marshal(what string, v any) (json.RawMessage, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, &Error{Code: codeInvalidArgument, Message: fmt.Sprintf("%s cannot be encoded as JSON: %v", what, err), err: errors.Join(ErrInvalidArgument, err)}
	}
	return text, nil
}

// encodeValue returns JSON that the database accepts as a result, progress, step or signal.
func encodeValue(what string, v any) (json.RawMessage, error) {
	text, err := marshal(what, v)
	if err != nil {
		return nil, err
	}
	return text, checkJSONSize(what, text, maxValueBytes)
}

// encode returns the payload for args. It rejects arguments that encoding/json would silently drop or make equal to others.
func (t *TaskType[T]) encode(args T) (json.RawMessage, error) {
	payload, err := marshal("payload", args)
	if err != nil {
		return nil, err
	}
	o := &t.options
	// Arguments with only unexported fields are allowed if the type has key functions, since those may be all that reads the fields.
	keysReadArgs := o.UniqueWhileActive != nil || o.UniqueRequest != nil || o.ResourceKeys != nil || o.FairnessKey != nil || o.SequenceKey != nil
	if string(payload) == "{}" && (o.UniquePayload || !keysReadArgs) && onlyUnexported(args) {
		return nil, invalidArgument("%T has only unexported fields, so its payload is always {}: export them or implement json.Marshaler", args)
	}
	// encoding/json writes \ufffd for invalid UTF-8. A json.RawMessage can contain that escape too, so confirm by searching args.
	if o.UniquePayload && bytes.Contains(payload, []byte(`\ufffd`)) && hasInvalidUTF8(reflect.ValueOf(args), map[reflect.Value]bool{}) {
		return nil, invalidArgument("a string is not valid UTF-8, so UniquePayload cannot tell it from others: use []byte for binary data")
	}
	return payload, nil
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

// hasInvalidUTF8 reports whether any string in v that encoding/json would encode is invalid UTF-8. seen stops at cycles, which a custom
// marshaler can hide from the encoder.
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
