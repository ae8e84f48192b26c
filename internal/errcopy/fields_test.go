package errcopy

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lib/pq"
)

func TestPlainRejectsReferences(t *testing.T) {
	for _, c := range []struct {
		value any
		want  bool
	}{
		{map[string][]int{}, true},
		{map[string]*int{}, false},
		{map[*int]string{}, false},
		{map[any]string{}, false},
		{[]struct{ Err error }{}, false},
	} {
		if got := plain(reflect.TypeOf(c.value), 0); got != c.want {
			t.Errorf("plain(%T) = %t, want %t", c.value, got, c.want)
		}
	}
}

type (
	credentials struct{ token string }
	details     struct{ Status int }
	apiError    struct {
		details

		Nested credentials
		Hidden string `json:"-"`
		header map[string]string
		code   string
		status int
		cause  error
	}
)

func (*apiError) Error() string   { return "refused: 402 expired" }
func (e *apiError) Unwrap() error { return e.cause }

func TestCopyHasNoPrivateData(t *testing.T) {
	for _, c := range []struct {
		err      *apiError
		restored bool
	}{
		{&apiError{header: map[string]string{"Authorization": "secret"}}, false},
		{&apiError{Nested: credentials{"secret"}}, false},
		{&apiError{Hidden: "secret"}, false},
		{&apiError{code: "secret"}, false},
		{&apiError{status: 500}, false},
		{&apiError{code: "expired", status: 402}, true},
		{&apiError{cause: errors.New("timeout")}, true},
	} {
		c.err.Status = 402
		text, err := json.Marshal((&Recorder{Err: fmt.Errorf("charge: %w", c.err)}).Copy())
		if err != nil || strings.Contains(string(text), "secret") {
			t.Errorf("stored %s, error %v", text, err)
		}
		reported := false
		got, ok := errors.AsType[*apiError](Decode(text, func(string, bool) { reported = true }))
		if ok != c.restored || reported == ok || ok && (got.Status != 402 || got.code != c.err.code || got.status != c.err.status) {
			t.Errorf("%s: restored as %#v, reported as unrestorable: %t", text, got, reported)
		}
	}
}

// lib/pq keeps the statement in an unexported field of its errors.
func TestErrorOfLibPQ(t *testing.T) {
	original := &pq.Error{Code: "23505", Message: "duplicate key"}
	fieldsOf(reflect.ValueOf(original).Elem())["query"].SetString("insert 'secret'")
	text, err := json.Marshal((&Recorder{Err: original}).Copy())
	if err != nil || strings.Contains(string(text), "secret") {
		t.Errorf("stored %s, error %v", text, err)
	}
	if got, ok := errors.AsType[*pq.Error](Decode(text, func(string, bool) {})); !ok || got.Code != original.Code {
		t.Errorf("%s: restored as %#v", text, got)
	}
}
