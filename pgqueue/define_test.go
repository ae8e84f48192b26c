package pgqueue

import (
	"errors"
	"testing"
	"time"
)

func TestComputedDurations(t *testing.T) {
	t.Parallel()
	r := Define("t", TaskOptions[int]{Timeout: time.Second / 3, Backoff: 1}).Request(1, WithWindowKey("k", time.Hour-1234), WithDelay(-time.Second))
	if err := r.Check(); err != nil || r.Timeout != 333*time.Millisecond || r.Backoff != time.Millisecond || r.Window != time.Hour || r.Delay != 0 {
		t.Errorf("%+v: %v", r, err)
	}
}

// An option with a zero value is rejected, so that a variable left unset by mistake cannot remove the type's expiry or sequence key.
func TestZeroOverridesAreRejected(t *testing.T) {
	t.Parallel()
	code := Define("code", TaskOptions[int]{ExpiresAfter: time.Minute, SequenceKey: func(int) string { return "k" }})
	for name, c := range map[string]struct {
		option EnqueueOption
		want   error
	}{
		"time":     {WithExpiresAt(time.Time{}), ErrInvalidArgument},
		"duration": {WithExpiresAfter(0), ErrInvalidArgument},
		"key":      {WithSequenceKey(""), ErrInvalidKey},
	} {
		if r := code.Request(1, c.option); !errors.Is(r.Check(), c.want) {
			t.Errorf("%s: got %v, want %v", name, r.Check(), c.want)
		}
	}
}

func TestDebounceInTaskOptions(t *testing.T) {
	t.Parallel()
	index := Define("index", TaskOptions[int]{UniquePayload: true, Latest: true, Delay: time.Minute, DelayAtMost: time.Hour})
	for name, c := range map[string]struct {
		option        EnqueueOption
		delay, atMost time.Duration
	}{
		"default":     {WithPriority(1), time.Minute, time.Hour},
		"other delay": {WithDelay(time.Second), time.Second, time.Hour},
		"no delay":    {WithDelay(0), 0, 0},
		"past":        {WithDelay(-1), 0, 0},
		"start time":  {WithRunAfter(time.Now()), 0, 0},
	} {
		if r := index.Request(1, c.option); r.Delay != c.delay || r.DelayAtMost != c.atMost {
			t.Errorf("%s: delay %s, at most %s", name, r.Delay, r.DelayAtMost)
		}
	}
	defer func() {
		if recover() == nil {
			t.Error("Define accepts DelayAtMost without Latest")
		}
	}()
	Define("t", TaskOptions[int]{Delay: time.Minute, DelayAtMost: time.Hour})
}
