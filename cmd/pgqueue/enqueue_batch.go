package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// An import sends its lines in batches, each of which enqueues all of its lines or none, and waits for no key. The line at which a batch
// fails is sent alone, after the lines before it. So lines take effect in their order, and one that waits holds no other line's keys.
const (
	maxBatchLines = 500
	maxBatchBytes = 4 << 20

	// interruptGrace is how long a call may go on after Ctrl-C. Cancelling it leaves its lines in doubt.
	interruptGrace = 2 * time.Second
)

// flush enqueues and answers the held lines, unless they are kept for --replace-originals. It returns an error only if the import must end.
func (b *lineEnqueuer) flush(ctx context.Context) error {
	if b.replace {
		b.progress.show(b.counts(), b.input.bytes)
		return nil
	}
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(interruptGrace, cancel) })()
	rest := b.held
	b.held, b.heldBytes = make([]parsedLine, 0, len(rest)), 0
	for len(rest) > 0 {
		if err := ctx.Err(); err != nil {
			return err
		}
		lines := b.nextBatch(rest)
		receipts, err := b.send(sending, lines)
		switch {
		case err == nil:
			b.batchLimit = min(b.batchLimit+b.batchLimit/2+1, maxBatchLines)
		case len(lines) > 1 && wroteNothing(err):
			b.narrow(lines, err)
			continue
		case bulk.IsRejection(err):
			lines[0].err = err
		default:
			return b.aborted(lines, err)
		}
		if err := b.answerAll(lines, receipts); err != nil {
			return err
		}
		b.progress.show(b.counts(), b.input.bytes)
		rest = rest[len(lines):]
	}
	return nil
}

// nextBatch returns the first of the lines, and those after it that can share its call. It ends before a second line with the same origin,
// because a batch looks up what has become of each original before it enqueues anything.
func (b *lineEnqueuer) nextBatch(lines []parsedLine) []parsedLine {
	lines = lines[:min(len(lines), b.batchLimit)]
	originals := map[pgqueue.TaskID]bool{}
	for i := range lines {
		l := &lines[i]
		if l.alone || originals[l.from.ID] {
			return lines[:max(i, 1)]
		}
		originals[l.from.ID] = l.origin != nil
	}
	return lines
}

// send enqueues those of the lines that are valid, and returns their receipts.
func (b *lineEnqueuer) send(ctx context.Context, lines []parsedLine) ([]pgqueue.Receipt, error) {
	if l := lines[0]; len(lines) == 1 && l.err == nil {
		receipt, err := enqueue(ctx, b.client, l.request, l.origin)
		if err == nil && l.origin == nil && l.request.Reuse && !l.request.Latest {
			receipt, err = b.replaceOwn(ctx, l.request, receipt)
		}
		return []pgqueue.Receipt{receipt}, err
	}
	requests, origins := requestsOf(lines)
	return b.client.ImportMany(ctx, requests, origins)
}

// requestsOf returns the requests and origins of the valid lines, for a call that waits for no key.
func requestsOf(lines []parsedLine) ([]pgqueue.Request, []json.RawMessage) {
	requests, origins := make([]pgqueue.Request, 0, len(lines)), make([]json.RawMessage, 0, len(lines))
	for _, l := range lines {
		if l.err == nil {
			l.request.NoWait = false // a batch refuses this option on its items
			requests, origins = append(requests, l.request), append(origins, l.origin)
		}
	}
	return requests, origins
}

// replaceOwn finishes a line that has REUSE and no origin, and whose enqueue has returned receipt. Schema 38 exported the tasks of a LATEST
// type as such lines, so REUSE protects only the payloads that the file did not write. Among its own lines the type's setting applies.
func (b *lineEnqueuer) replaceOwn(ctx context.Context, r pgqueue.Request, receipt pgqueue.Receipt) (_ pgqueue.Receipt, err error) {
	written := receipt.CreatedAt
	if earlier, own := b.own[receipt.TaskID]; own {
		// This payload is only just newer than the earlier line's, so the database keeps any that a producer has sent since.
		r.Reuse, written = false, earlier.Add(time.Microsecond)
		receipt, err = enqueue(ctx, b.client, r, fmt.Appendf(nil, `{"requested_at": %q}`, written.UTC().Format(time.RFC3339Nano)))
	}
	if err == nil && receipt.Disposition != pgqueue.Reused {
		b.own[receipt.TaskID] = written
	}
	return receipt, err
}

// narrow halves the batches after one has failed, and marks the line that err names, if any, to be sent alone.
func (b *lineEnqueuer) narrow(lines []parsedLine, err error) {
	var detail struct{ Ordinal int }
	if rejection, ok := errors.AsType[*pgqueue.Error](err); ok && json.Unmarshal([]byte(rejection.Detail), &detail) == nil {
		ordinal := 0
		for i := range lines {
			if lines[i].err != nil {
				continue
			}
			if ordinal++; ordinal == detail.Ordinal {
				lines[i].alone, b.batchLimit = true, b.batchLimit/2
				return
			}
		}
	}
	b.batchLimit = len(lines) / 2
}

// wroteNothing reports whether err proves that its call has not committed. A pooler that loses its server can answer with an error too.
func wroteNothing(err error) bool {
	return bulk.IsRejection(err) || conn.ServerError(err) != nil && !conn.Unavailable(err)
}

// aborted returns the error that ends the import, because the call for lines has failed with err.
func (b *lineEnqueuer) aborted(lines []parsedLine, err error) error {
	first, last := lines[0].number, lines[len(lines)-1].number
	stop := abortedFileError{line: lines[0].line, summary: b.summary(), err: err}
	switch {
	case wroteNothing(err) || errors.Is(err, pgqueue.ErrStandby) || errors.As(err, new(*pgconn.ConnectError)):
	case first == last:
		stop.doubt = fmt.Sprintf("; %s %d may or may not have been enqueued", b.noun(), first)
	default:
		stop.doubt = fmt.Sprintf("; %ss %d to %d may or may not have been enqueued", b.noun(), first, last)
	}
	return stop
}
