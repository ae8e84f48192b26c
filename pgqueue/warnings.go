package pgqueue

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
)

// This file warns of calls that succeed, but probably do not do what their author meant.

// firstWarning reports whether the client has yet to warn about this subject for a task type. It allocates only the first time, because a
// type can have a problem in every request.
func (c *Client) firstWarning(taskName, subject, detail string) bool {
	key := [3]string{taskName, subject, detail}
	_, warned := c.warned.Load(key)
	if !warned {
		_, warned = c.warned.LoadOrStore(key, true)
	}
	return !warned
}

// encodeResult encodes the result of a step, and warns if that empties a struct.
func (s *runSteps) encodeResult(step string, result any) (json.RawMessage, error) {
	text, err := encodeValue("result", result)
	if err != nil || !bytes.Contains(text, []byte("{}")) {
		return text, err
	}
	lost := emptiedStruct(reflect.ValueOf(result), map[reflect.Value]bool{})
	if w := s.run.worker; lost != nil && (w == nil || w.client.firstWarning(s.run.Name, "result", lost.String())) {
		s.warn("a struct in the step's result has no exported fields, so the handler gets it back empty: export them or implement json.Marshaler",
			"step", step, "type", lost.String())
	}
	return text, nil
}

// emptiedStruct returns the type of a struct in v that holds data but has no field that JSON could encode, or nil. seen holds the values
// already visited.
func emptiedStruct(v reflect.Value, seen map[reflect.Value]bool) reflect.Type {
	if !v.IsValid() || v.IsZero() || seen[v] || marshalsItself(v) {
		return nil
	}
	seen[v] = true
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return emptiedStruct(v.Elem(), seen)
	case reflect.Struct:
		fields := slices.DeleteFunc(reflect.VisibleFields(v.Type()), func(f reflect.StructField) bool { return !f.IsExported() })
		if len(fields) == 0 {
			return v.Type()
		}
		for _, field := range fields {
			content, err := v.FieldByIndexErr(field.Index)
			if err != nil || field.Tag.Get("json") == "-" { // an error means that the field belongs to a nil embedded pointer
				continue
			}
			if lost := emptiedStruct(content, seen); lost != nil {
				return lost
			}
		}
	case reflect.Map, reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return nil
		}
		for _, content := range v.Seq2() {
			if lost := emptiedStruct(content, seen); lost != nil {
				return lost
			}
		}
	default:
	}
	return nil
}

// marshalsItself reports whether encoding/json would call a method of v. It calls one with a pointer receiver only if v is addressable.
func marshalsItself(v reflect.Value) bool {
	if v.CanAddr() && v.Kind() != reflect.Pointer {
		v = v.Addr()
	}
	return marshalerOf(v.Type()) != nil
}
