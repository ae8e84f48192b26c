package errcopy

import (
	"fmt"
	"regexp"
)

// genericErrorType matches error types that do not identify the cause: the unexported types of packages errors and fmt, and the wrappers of
// package pgqueue.
var genericErrorType = regexp.MustCompile(`^\*?(errors|fmt|pgqueue)\.[a-z]`)

// TypeName returns the name of the first specific type in an error's tree, such as *net.OpError, or "" if all of them match
// genericErrorType. An error that stands for another can give the result itself, with a method OriginalType.
func TypeName(err error) string {
	if err == nil {
		return ""
	}
	if f, ok := err.(interface{ OriginalType() string }); ok {
		return f.OriginalType()
	}
	name := fmt.Sprintf("%T", err)
	if copied, ok := err.(*Error); ok { //nolint:errorlint // the recursion below examines wrapped errors
		name = copied.Type
	}
	if !genericErrorType.MatchString(name) {
		return name
	}
	switch e := err.(type) { //nolint:errorlint // this switch unwraps one level, so it must match err itself
	case interface{ Unwrap() error }:
		return TypeName(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, part := range e.Unwrap() {
			if name := TypeName(part); name != "" {
				return name
			}
		}
	}
	return ""
}
