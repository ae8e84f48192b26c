package pgtest

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// fakeTB is a testing.TB that records failures instead of failing the real test.
type fakeTB struct {
	testing.TB
	messages []string
	failed   bool
}

func (f *fakeTB) Helper()      {}
func (f *fakeTB) Failed() bool { return f.failed }
func (f *fakeTB) FailNow() {
	f.failed = true
	runtime.Goexit()
}
func (f *fakeTB) Errorf(format string, args ...any) {
	f.failed = true
	f.messages = append(f.messages, fmt.Sprintf(format, args...))
}
func (f *fakeTB) Fatalf(format string, args ...any) {
	f.Errorf(format, args...)
	f.FailNow()
}

// fails runs work with a fake testing.TB, and checks that work reports a failure whose message contains want.
func fails(t *testing.T, want string, work func(testing.TB)) {
	t.Helper()
	fake := &fakeTB{TB: t}
	done := make(chan struct{})
	go func() { // use a separate goroutine, because Fatalf calls runtime.Goexit
		defer close(done)
		work(fake)
	}()
	<-done
	if text := strings.Join(fake.messages, "\n"); !fake.failed || !strings.Contains(text, want) {
		t.Errorf("failed: %v, with %q; want %q", fake.failed, text, want)
	}
}
