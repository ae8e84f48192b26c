package pgqueue

// The text of a handler's error is stored in the clear. This file keeps values out of the errors that the package itself makes.

import (
	"encoding/json"
	"errors"
	"fmt"
)

// redactedError replaces the text of an error that may quote a value.
type redactedError struct {
	text string
	err  error
}

func (e redactedError) Error() string { return e.text }
func (e redactedError) Unwrap() error { return e.err }

// unmarshal is json.Unmarshal, whose errors quote numbers, times and whatever a custom type has rejected.
func (c valueCodec) unmarshal(text json.RawMessage, v any) error {
	err := json.Unmarshal(text, v)
	if err == nil || c.codec == nil {
		return err
	}
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		// mismatch.Field includes the keys of maps.
		return redactedError{fmt.Sprintf("a value does not fit the Go type %s", mismatch.Type), err}
	}
	return redactedError{fmt.Sprintf("%T, whose text is left out because it may quote the value", err), err}
}

// checkJSON is the function checkJSON, whose error quotes invalid text.
func (c valueCodec) checkJSON(what string, text json.RawMessage) error {
	err := checkJSON(what, text)
	if err != nil && c.codec != nil && !json.Valid(text) {
		return invalidArgument("%s is not valid JSON", what)
	}
	return err
}
