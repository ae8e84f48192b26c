package pgqueue

import (
	"errors"
	"strings"
	"testing"
)

func TestLongErrorsAreClippedInTheLog(t *testing.T) {
	for size, want := range map[int]int{maxLoggedError: maxLoggedError, 1 << 20: maxLoggedError + len("…")} {
		r := &run{}
		r.err = errors.New(strings.Repeat("x", size))
		if logged := r.loggedError(); len(logged.Error()) != want || !errors.Is(logged, r.err) {
			t.Errorf("an error of %d bytes is logged with %d, want %d and the same error", size, len(logged.Error()), want)
		}
	}
}
