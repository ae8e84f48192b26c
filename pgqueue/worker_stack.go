package pgqueue

import (
	"fmt"
	"runtime"
	"strings"
)

// invoke calls f. A stack dump shows the arguments of this call, including r's address, so handlerStacks can find the goroutine that runs
// r's handler without any bookkeeping per task.
//
//go:noinline
func (r *run) invoke(f func()) {
	f()
	runtime.KeepAlive(r)
}

// stacks maps the address of a run to the stack of its handler.
type stacks map[string]string

func (s stacks) of(r *run) string {
	if r.round != nil {
		if stack := s.of(r.round.stackMarker); stack != "" {
			return stack
		}
	}
	return s[fmt.Sprintf("%p", r)]
}

// handlerStacks dumps all goroutines, which briefly stops the program. It returns the stacks of those that run a handler. Handlers beyond
// the first 64 MiB of the dump are missing.
func handlerStacks() stacks {
	const firstSize, maxSize = 1 << 20, 64 << 20
	var dump []byte
	for size := firstSize; len(dump) == cap(dump) && size <= maxSize; size *= 8 {
		dump = make([]byte, size)
		dump = dump[:runtime.Stack(dump, true)]
	}
	found := make(stacks)
	for stack := range strings.SplitSeq(string(dump), "\n\n") {
		if _, arguments, ok := strings.Cut(stack, "pgqueue.(*run).invoke("); ok {
			address, _, _ := strings.Cut(arguments, ",")
			found[strings.TrimSuffix(address, "?")] = strings.Clone(stack)
		}
	}
	return found
}
