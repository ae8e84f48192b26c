package main

import (
	"bytes"
	"context"
	"io"
)

// readAhead reads its input in the background, so that it knows when a Read would have to wait, and so that Ctrl-C can end that wait.
type readAhead struct {
	chunks     chan []byte
	err        error // the input's error, set before chunks is closed
	rest       []byte
	beforeWait func() error
	done       <-chan struct{}
	stop       context.CancelFunc

	stopped error // the error of beforeWait or of the context, if one of them has ended the reading
	bytes   int64 // how many Read has returned
}

// startReadAhead returns a reader of in that calls beforeWait whenever it has run out of input. Call its stop function at the end.
func startReadAhead(ctx context.Context, in io.Reader, beforeWait func() error) *readAhead {
	const chunkBytes = 64 << 10
	ctx, stop := context.WithCancel(ctx)
	r := &readAhead{chunks: make(chan []byte, maxBatchBytes/chunkBytes), beforeWait: beforeWait, done: ctx.Done(), stop: stop}
	go func() {
		buffer := make([]byte, chunkBytes)
		for r.err == nil {
			var n int
			n, r.err = in.Read(buffer)
			select {
			case r.chunks <- bytes.Clone(buffer[:n]):
			case <-r.done:
				return
			}
		}
		close(r.chunks)
	}()
	return r
}

func (r *readAhead) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.stopped == nil && len(r.chunks) == 0 {
			r.stopped = r.beforeWait()
		}
		if r.stopped != nil {
			return 0, r.stopped
		}
		select {
		case chunk, open := <-r.chunks:
			if r.rest = chunk; !open {
				return 0, r.err
			}
		case <-r.done:
			r.stopped = context.Canceled
		}
	}
	n := copy(p, r.rest)
	r.rest, r.bytes = r.rest[n:], r.bytes+int64(n)
	return n, nil
}
