package pgqueue

import (
	"fmt"
	"regexp"

	"github.com/pgqueue/pgqueue/internal/errcopy"
)

// vague are types that say nothing of what went wrong: those of errors.New and fmt.Errorf, and what wraps errors here.
var vague = regexp.MustCompile(`^\*?(errors|fmt|pgqueue)\.[a-z]`)

// errorType names the type of an error, like *net.OpError. It looks into wrapped errors until one has a type that tells something; "" when
// none has.
func errorType(err error) string {
	if err == nil {
		return ""
	}
	if f, ok := err.(*frozenError); ok { //nolint:errorlint // wrapped errors have their turn below
		return f.kind
	}
	name := fmt.Sprintf("%T", err)
	if copied, ok := err.(*errcopy.Error); ok { //nolint:errorlint // as above
		name = copied.Type
	}
	if !vague.MatchString(name) {
		return name
	}
	switch e := err.(type) { //nolint:errorlint // it looks at this error alone; those in it have their turn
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
