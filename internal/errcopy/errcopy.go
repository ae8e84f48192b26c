// Package errcopy turns an error into JSON, and back into an error that gives the same results with errors.Is and errors.As.
package errcopy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// A copied error is stored as the result of a step. These limits keep its JSON well below the maximum size of such a result.
const (
	maxErrors       = 40
	maxMessageBytes = 2000
	maxFieldBytes   = 4000 // total for the fields of one error
)

// Error is a copy of an error and of those that it wraps.
type Error struct {
	Message string `json:"message"`
	Type    string `json:"type,omitempty"`
	// Methods is true if the original has methods besides Error, Unwrap and Is, and so may implement an interface that the copy does not.
	Methods bool `json:"methods,omitempty"`
	// Fields holds the original error's non-zero struct fields by name. If the original is not a struct, Fields holds its value under the
	// name "". A field of type error is stored as an index into Causes. Fields is nil if the original cannot be restored.
	Fields map[string]json.RawMessage `json:"fields"`
	Causes []*Error                   `json:"causes,omitempty"`
	// Matches holds the targets for which errors.Is returned true on the original, although they equal neither this error nor any of its
	// Causes. This happens if the original has a custom Is method, for example.
	Matches []*Error `json:"matches,omitempty"`
	// Types maps the name of a target type to the result that errors.As returned for it on the original error.
	Types map[string]bool `json:"types,omitempty"`

	unrestorable func(errorType string)
}

// Recorder wraps an error and records the results of errors.Is and errors.As on it. Copy includes these results in the copy, because the
// behavior of custom Is and As methods cannot be derived from the error's fields. A Recorder is safe for concurrent use.
type Recorder struct {
	Err error

	mu      sync.Mutex
	matched []error
	types   map[string]bool
	copied  *Error // built by the first call of Copy, and updated by later ones
}

// Is calls errors.Is on Err, and records target if it matches.
func (r *Recorder) Is(target error) bool {
	if !errors.Is(r.Err, target) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.matched = append(r.matched, target)
	return true
}

// As calls errors.As on Err and returns the result. It records every true result, and records a false result only if target points to an
// interface. The copy cannot otherwise tell that the original did not implement that interface, whereas it can rule out a concrete type by
// its name.
func (r *Recorder) As(target any) bool {
	found := errors.As(r.Err, target)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.types == nil {
		r.types = map[string]bool{}
	}
	if t := reflect.TypeOf(target).Elem(); found || t.Kind() == reflect.Interface {
		r.types[t.String()] = found
	}
	return found
}

// standardTargets are the sentinel errors that Is methods in the standard library match. Copy always tests the original error against them,
// even if the handler has not. The reason is that a later run of the handler, which has only the copy, may be the first to call errors.Is
// with one of them.
var standardTargets = []error{context.Canceled, context.DeadlineExceeded, errors.ErrUnsupported, fs.ErrExist, fs.ErrNotExist, fs.ErrPermission}

// Copy returns a copy of Err that includes the results of the Is and As calls recorded so far. After the first call, Copy returns nil
// unless there are new results.
func (r *Recorder) Copy() *Error {
	r.mu.Lock()
	defer r.mu.Unlock()
	changed := r.copied == nil
	if changed {
		budget := maxErrors
		r.copied = copyTree(r.Err, &budget)
		r.matched = append(r.matched, slices.DeleteFunc(slices.Clone(standardTargets), func(t error) bool { return !errors.Is(r.Err, t) })...)
	}
	e := r.copied
	for _, target := range r.matched {
		if !e.any(func(part *Error) bool { return part.Is(target) }) && len(e.Matches) < maxErrors {
			e.Matches, changed = append(e.Matches, shallowCopy(target)), true
		}
	}
	if r.matched = nil; !changed && maps.Equal(e.Types, r.types) {
		return nil
	}
	e.Types = maps.Clone(r.types)
	return e
}

func shallowCopy(err error) *Error {
	if e, ok := err.(*Error); ok { //nolint:errorlint // wrapped errors are copied separately
		return &Error{Message: e.Message, Type: e.Type, Methods: e.Methods, Fields: e.Fields, Matches: slices.Clone(e.Matches)}
	}
	message := fmt.Sprint(err) // unlike err.Error(), Sprint does not panic if err holds a nil pointer
	message = strings.ReplaceAll(strings.ToValidUTF8(message[:min(len(message), maxMessageBytes)], "\ufffd"), "\x00", "\ufffd")
	return &Error{Message: message, Type: reflect.TypeOf(err).String()}
}

func copyTree(err error, budget *int) *Error {
	*budget--
	e := shallowCopy(err)
	var causes []error
	switch wrapper := err.(type) { //nolint:errorlint // it walks the tree itself
	case interface{ Unwrap() error }:
		causes = []error{wrapper.Unwrap()}
	case interface{ Unwrap() []error }:
		causes = wrapper.Unwrap()
	}
	var copied []error
	for _, cause := range causes {
		if cause != nil && *budget > 0 {
			e.Causes, copied = append(e.Causes, copyTree(cause, budget)), append(copied, cause)
		}
	}
	// Skip the fields of errors from errors.New and fmt.Errorf. Their types are unexported, so they cannot be the target of errors.As.
	if t := reflect.TypeOf(err); t != reflect.TypeFor[*Error]() && !strings.HasPrefix(e.Type, "*errors.") && !strings.HasPrefix(e.Type, "*fmt.") {
		e.Fields, e.Methods = encodeFields(err, e.Message, copied), hasOtherMethods(err)
	}
	return e
}

// hasOtherMethods reports whether err has methods other than Error, Unwrap and Is. It counts the methods instead of listing them, because a
// call of reflect.Type.Method would stop the linker from removing unused methods from any program that imports this package.
func hasOtherMethods(err error) bool {
	others := reflect.TypeOf(err).NumMethod() - 1
	for _, common := range []reflect.Type{
		reflect.TypeFor[interface{ Unwrap() error }](), reflect.TypeFor[interface{ Unwrap() []error }](), reflect.TypeFor[interface{ Is(error) bool }](),
	} {
		if reflect.TypeOf(err).Implements(common) {
			others--
		}
	}
	return others > 0
}

// Decode parses the JSON of an Error. If errors.As is later called on the result with a type that the original error may have matched, but
// that cannot be restored from the copy, the result calls unrestorable with the name of that type. matched is true if errors.As had matched
// that type on the original before it was copied.
func Decode(text json.RawMessage, unrestorable func(errorType string, matched bool)) *Error {
	e := &Error{}
	// A client in another language may have stored the error in its own format. In that case, use the whole text as the message.
	if json.Unmarshal(text, e) != nil {
		e = &Error{Message: string(text)}
	}
	e.prepare(func(errorType string) {
		if found, asked := e.Types[errorType]; found || !asked {
			unrestorable(errorType, found)
		}
	})
	return e
}

func (e *Error) prepare(unrestorable func(string)) {
	isNil := func(part *Error) bool { return part == nil }
	e.unrestorable, e.Causes, e.Matches = unrestorable, slices.DeleteFunc(e.Causes, isNil), slices.DeleteFunc(e.Matches, isNil)
	for _, cause := range e.Causes {
		cause.prepare(unrestorable)
	}
}

func (e *Error) Error() string { return e.Message }

// Unwrap returns the copies of the wrapped errors.
func (e *Error) Unwrap() []error {
	causes := make([]error, len(e.Causes))
	for i, cause := range e.Causes {
		causes[i] = cause
	}
	return causes
}

// Is reports whether target has the same type name and message as e or one of e.Matches. The copy may come from another process, so
// sentinel errors cannot be compared by identity.
func (e *Error) Is(target error) bool {
	t := shallowCopy(target)
	same := func(known *Error) bool { return known.Type == t.Type && known.Message == t.Message }
	return same(e) || slices.ContainsFunc(e.Matches, same)
}

func (e *Error) any(match func(*Error) bool) bool {
	return match(e) || slices.ContainsFunc(e.Causes, func(cause *Error) bool { return cause.any(match) })
}

// As implements errors.As for the copy. If target points to a value of the original error's type and the fields can be restored, As
// rebuilds the original error there and returns true. Otherwise it returns false. Before it does, it calls e.unrestorable if the original
// might have matched target.
func (e *Error) As(target any) bool {
	v := reflect.ValueOf(target).Elem()
	name := v.Type().String()
	if name == e.Type && e.restore(v) {
		return true
	}
	missing := e.Types[name] && !e.any(func(part *Error) bool { return part.Type == name })
	if name == e.Type || missing || v.Kind() == reflect.Interface && e.Methods {
		e.unrestorable(name)
	}
	return false
}
