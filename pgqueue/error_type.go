package pgqueue

import (
	"fmt"
	"regexp"

	"github.com/pgqueue/pgqueue/internal/errcopy"
)

// genericErrorType matches error types that do not identify the cause: the unexported types of packages errors and fmt, and this package's
// wrappers.
var genericErrorType = regexp.MustCompile(`^\*?(errors|fmt|pgqueue)\.[a-z]`)

// errorType returns the name of the first specific type in an error's tree, such as *net.OpError, or "" if all of them match
// genericErrorType.
func errorType(err error) string {
	if err == nil {
		return ""
	}
	if f, ok := err.(*frozenError); ok { //nolint:errorlint // the recursion below examines wrapped errors
		return f.kind
	}
	name := fmt.Sprintf("%T", err)
	if copied, ok := err.(*errcopy.Error); ok { //nolint:errorlint // the recursion below examines wrapped errors
		name = copied.Type
	}
	if !genericErrorType.MatchString(name) {
		return name
	}
	switch e := err.(type) { //nolint:errorlint // this switch unwraps one level, so it must match err itself
	case interface{ Unwrap() error }:
		return errorType(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, part := range e.Unwrap() {
			if name := errorType(part); name != "" {
				return name
			}
		}
	}
	return ""
}
