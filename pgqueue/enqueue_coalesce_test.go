package pgqueue

import (
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// The enqueues of a failed batch are resent only if the error proves that nothing was committed. A FATAL error or a broken connection does
// not prove that, because the session may have ended after the commit but before the response.
func TestRolledBack(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]bool{
		&pgconn.PgError{SeverityUnlocalized: "ERROR", Code: "P0001"}:                           true,
		fmt.Errorf("wrapped: %w", &pgconn.PgError{SeverityUnlocalized: "ERROR"}):               true,
		&Error{err: ErrInvalidArgument, server: &pgconn.PgError{SeverityUnlocalized: "ERROR"}}: true,
		&pgconn.PgError{SeverityUnlocalized: "FATAL", Code: "57P01"}:                           false,
		io.ErrUnexpectedEOF: false,
		nil:                 false,
	} {
		if got := rolledBack(err); got != want {
			t.Errorf("%v: %t", err, got)
		}
	}
}

// Callers in a loop stay equally divided among the batches, even if all batches reply at once and their callers return one by one.
func TestCoalescerDividesCallers(t *testing.T) {
	t.Parallel()
	for callers, want := range map[int][]int{5: {5}, 6: {3, 3}, 7: {4, 3}, 8: {4, 4}, 16: {8, 8}, 64: {32, 32}} {
		now := time.Now()
		q := &coalescer{batches: maxBatches, batchedInFlight: callers} // with maxBatches running, it starts no goroutine
		for _, size := range want {
			q.replied(&coalescedBatch{enqueues: make([]*coalesced, size)}, now)
		}
		var got []int
		for range callers {
			q.add(&coalesced{ctx: t.Context()})
			if !q.shouldLinger(now) {
				b := q.take(now)
				b.cancel()
				got = append(got, len(b.enqueues))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d callers were sent in batches of %v, want %v", callers, got, want)
		}
	}
}

// A batch waits only for batchLinger for callers that do not enqueue again, and then no longer counts them.
func TestCoalescerForgetsCallers(t *testing.T) {
	t.Parallel()
	now := time.Now()
	q := &coalescer{batches: maxBatches, batchedInFlight: 16}
	q.replied(&coalescedBatch{enqueues: make([]*coalesced, 16)}, now)
	q.add(&coalesced{ctx: t.Context()})
	if !q.shouldLinger(now) {
		t.Error("the batch does not wait for the other callers")
	}
	if later := now.Add(batchLinger); q.shouldLinger(later) || q.batchSize(later) != 1 {
		t.Error("the batch still expects the other callers")
	}
}
