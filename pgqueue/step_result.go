package pgqueue

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// checkResultType returns an ErrInvalidArgument if JSON would empty a struct in a step's result of type t.
func checkResultType(t reflect.Type) error { return emptiedSearch{byType: true}.check(reflect.Zero(t)) }

// encodeStepResult encodes a step's result. It rejects the emptied structs that checkResultType cannot see, such as one in a field of
// type any. If R is itself an interface, the handler never gets its own type back, so it cannot mistake the result for the original.
func encodeStepResult[R any](result R) (json.RawMessage, error) {
	text, err := encodeValue("result", result)
	if err == nil && reflect.TypeFor[R]().Kind() != reflect.Interface && bytes.Contains(text, []byte("{}")) {
		err = emptiedSearch{}.check(reflect.ValueOf(result))
	}
	return text, err
}
