package pgqueue

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestComputedDurations(t *testing.T) {
	t.Parallel()
	r := Define("t", TaskOptions[int]{Timeout: time.Second / 3, Backoff: time.Millisecond + 1}).Request(1, WithWindowKey("k", time.Hour-1234), WithDelay(-time.Second))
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

func TestD15_ZeroOptionHasNoEffect(t *testing.T) {
	t.Parallel()
	key := func(int) string { return "k" }
	job := Define("job", TaskOptions[int]{Queue: "q", MaxAttempts: 1, UniqueWhileActive: key, UniqueRequest: key, Window: time.Hour, FairnessKey: key})
	got := job.Request(1, WithQueue(""), WithMaxAttempts(0), WithFairnessKey(""), WithActiveKey(""), WithWindowKey("", 0))
	got.problems = nil // for StrictKeys
	if want := job.Request(1); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// definePanic returns the text of Define's panic, or "<nil>".
func definePanic[T any](options TaskOptions[T]) (text string) {
	defer func() { text = fmt.Sprint(recover()) }()
	Define("t", options)
	return ""
}

func TestD20_DefineRejectsDurationsWithoutUnit(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]TaskOptions[int]{
		"Backoff": {Backoff: 5}, "MaxBackoff": {MaxBackoff: 60}, "Timeout": {Timeout: 30}, "Lease": {Lease: 30_000}, "Delay": {Delay: 5},
		"ExpiresAfter": {ExpiresAfter: time.Millisecond - 1}, "Window": {Window: 3600}, "DelayAtMost": {DelayAtMost: 60},
	} {
		if got := definePanic(options); !strings.Contains(got, ": "+name+" (") || !strings.Contains(got, "below 1 ms") {
			t.Errorf("%s: the panic is %s", name, got)
		}
	}
}

func TestD15_DefineRejectsDroppedFields(t *testing.T) {
	t.Parallel()
	if got := definePanic(TaskOptions[mixedFields]{UniquePayload: true}); !strings.Contains(got, "mixedFields.tenant") {
		t.Errorf("with UniquePayload, the panic is %s", got)
	}
	if got := definePanic(TaskOptions[mixedFields]{}); got != "<nil>" {
		t.Errorf("without UniquePayload, the panic is %s", got)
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
