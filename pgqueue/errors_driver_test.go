package pgqueue

import (
	"errors"
	"fmt"
	"testing"
)

// These types imitate the errors of other drivers: lib/pq, Bun's pgdriver, and a driver that exposes only the SQLSTATE. wireError holds the
// error's fields by their codes in the wire protocol.
type (
	pqError    struct{ wireError }
	bunError   struct{ wireError }
	stateError struct{ wireError }
	wireError  map[byte]string
)

func (e wireError) Error() string       { return e['M'] }
func (e *pqError) Get(k byte) string    { return e.wireError[k] }
func (e *bunError) Field(k byte) string { return e.wireError[k] }
func (e *stateError) SQLState() string  { return e.wireError['C'] }

func TestWrap_OtherDrivers(t *testing.T) {
	race := wireError{'C': "40001", 'M': "too late", 'D': `{"cause": "key_taken"}`, 'H': "retry", 'n': "unique_enqueue_race"}
	for _, original := range []error{&pqError{race}, &bunError{race}} {
		err := wrap(fmt.Errorf("query: %w", original))
		var typed *Error
		if !errors.As(err, &typed) || !errors.Is(err, ErrRace) || !errors.Is(err, original) {
			t.Fatalf("%T became %#v", original, err)
		}
		if typed.Message != "too late" || typed.Cause != "key_taken" || typed.Hint != "retry" {
			t.Errorf("%T became %#v", original, typed)
		}
	}
	if err := wrap(&stateError{wireError{'C': "PQ011"}}); !errors.Is(err, ErrLeaseLost) {
		t.Errorf("PQ011 became %#v", err)
	}
	if err := wrap(&pqError{wireError{'C': "40001"}}); errors.As(err, new(*Error)) {
		t.Errorf("an ordinary serialization failure became %#v", err)
	}
}
