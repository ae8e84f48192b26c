package pgqueue

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"testing"

	"github.com/pgqueue/pgqueue/internal/errcopy"
)

// L4: a failed attempt stores the type of the underlying error, however it was wrapped.
func TestErrorType(t *testing.T) {
	t.Parallel()
	missing := &fs.PathError{Op: "open", Path: "a", Err: fs.ErrNotExist}
	for _, test := range []struct {
		err  error
		want string
	}{
		{errors.New("no"), ""},
		{fmt.Errorf("read: %w", errors.New("no")), ""},
		{missing, "*fs.PathError"},
		{fmt.Errorf("read: %w", missing), "*fs.PathError"},
		{fmt.Errorf("%w: %w", ErrTimeout, context.DeadlineExceeded), "context.deadlineExceededError"},
		{errors.Join(errors.New("no"), missing), "*fs.PathError"},
		{Discard(RetryAfter(0, missing)), "*fs.PathError"},
		{&Error{Code: codeRace, err: ErrRace}, "*pgqueue.Error"},
		{Discard(nil), ""},
	} {
		if got := errcopy.TypeName(test.err); got != test.want {
			t.Errorf("errcopy.TypeName(%#v) = %q, want %q", test.err, got, test.want)
		}
	}
}
