package hammer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	crand "crypto/rand"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
)

// claimAll claims and finishes tasks until ctx ends. It opens a new session whenever one ends, because the test kills sessions on purpose.
// Until the context named disturbing ends, the sessions also fail tasks, snooze tasks and abandon leases. claimAll records every error
// except SQLSTATE PQ009 (invalid state), which is expected when a session's lease has expired.
func (l *limits) claimAll(ctx, disturbing context.Context, number int) {
	for ctx.Err() == nil {
		err := l.session(ctx, disturbing, number)
		var server *pgconn.PgError
		if err != nil && ctx.Err() == nil && (!errors.As(err, &server) || server.Code != "PQ009") {
			l.fail(fmt.Errorf("session %d: %w", number, err))
		}
	}
}

// session claims and finishes tasks on one connection, under one lease. It returns when ctx ends, when the lease expires or is abandoned on
// purpose, or when a call fails. A lost connection is not reported as an error, because disturb kills backends on purpose.
func (l *limits) session(ctx, disturbing context.Context, number int) error {
	conn, err := l.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	l.backends[number].Store(conn.Conn().PgConn().PID())
	err = l.claimUnder(ctx, disturbing, conn, number)
	killed := conn.Conn().IsClosed()
	// Close the connection so that the pool drops it. Its PID is still in l.backends, so disturb could otherwise kill the backend while
	// another goroutine uses it.
	closing := conn.Conn().Close(context.WithoutCancel(ctx))
	conn.Release()
	if killed {
		return nil
	}
	return errors.Join(err, closing)
}

func (l *limits) claimUnder(ctx, disturbing context.Context, conn *pgxpool.Conn, number int) error {
	lease, err := gen.OpenLease(ctx, conn, gen.OpenLeaseParams{Worker: fmt.Sprint("hammer ", number), Length: length(limitsLease), Namespace: &l.namespace})
	if err != nil {
		return err
	}
	renewed := time.Now()
	for ctx.Err() == nil {
		if time.Since(renewed) > limitsLease/4 {
			renewed = time.Now()
			renewal, err := gen.RenewLease(ctx, conn, gen.RenewLeaseParams{LeaseID: lease, Namespace: &l.namespace})
			if err != nil || !renewal.Renewed {
				return err
			}
		}
		limit := 1 + rand.IntN(20)
		claimed, err := gen.Claim(ctx, conn, gen.ClaimParams{LeaseID: lease, MaxTasks: &limit, Namespace: &l.namespace})
		if err != nil {
			return err
		}
		l.count(func(s *limitsSummary) { s.Started += len(claimed) })
		for _, t := range claimed {
			l.note(start{t.ID, t.LeaseNumber}, t.ClaimedAt, t.ResourceKeys)
		}
		if len(claimed) == 0 {
			_ = pause(ctx, 10*time.Millisecond)
			continue
		}
		if disturbing.Err() == nil && rand.IntN(500) == 0 {
			l.count(func(s *limitsSummary) { s.Killed++ })
			return nil // abandon the lease; when it expires, its tasks are reclaimed
		}
		for len(claimed) > 0 {
			n := 1 + rand.IntN(len(claimed))
			if err := l.end(ctx, conn, claimed[:n], disturbing.Err() != nil); err != nil {
				return err
			}
			claimed = claimed[n:]
		}
	}
	return nil
}

// end reports outcomes for the tasks in a randomly chosen way. If draining is set, it always completes them, so that the queue empties.
func (l *limits) end(ctx context.Context, conn *pgxpool.Conn, tasks []gen.ClaimedTask, draining bool) error {
	roll := rand.IntN(100)
	switch {
	case draining || roll < 40:
		return l.complete(ctx, conn, tasks)
	case roll < 70:
		for _, t := range tasks {
			result, err := gen.Complete(ctx, conn, gen.CompleteParams{TaskID: t.ID, LeaseNumber: t.LeaseNumber, Namespace: &l.namespace})
			if err != nil {
				return err
			}
			if result == gen.WriteResultOK {
				l.count(func(s *limitsSummary) { s.Finished++ })
			}
		}
		return nil
	case roll < 80:
		return l.failOrSnooze(ctx, conn, tasks, true)
	case roll < 90:
		return l.failOrSnooze(ctx, conn, tasks, false)
	case roll < 98:
		return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
			half := len(tasks) / 2
			err := l.complete(ctx, tx, tasks[half:])
			if err == nil && half > 0 {
				err = l.failOrSnooze(ctx, tx, tasks[:half], true)
			}
			if err != nil {
				return err
			}
			return pause(ctx, time.Duration(rand.IntN(300))*time.Millisecond)
		})
	default:
		tx, err := conn.Begin(ctx)
		if err != nil {
			return err
		}
		if err := l.failOrSnooze(ctx, tx, tasks, false); err != nil {
			return err
		}
		if err := tx.Rollback(ctx); err != nil {
			return err
		}
		return l.complete(ctx, conn, tasks)
	}
}

func (l *limits) complete(ctx context.Context, db gen.DB, tasks []gen.ClaimedTask) error {
	ids, numbers := taskRefs(tasks)
	lost, err := gen.CompleteMany(ctx, db, gen.CompleteManyParams{TaskIDs: ids, LeaseNumbers: numbers, Namespace: &l.namespace})
	l.count(func(s *limitsSummary) { s.Finished += len(tasks) - len(lost) })
	return err
}

// failOrSnooze fails or snoozes tasks with a short delay.
func (l *limits) failOrSnooze(ctx context.Context, db gen.DB, tasks []gen.ClaimedTask, failed bool) error {
	ids, numbers := taskRefs(tasks)
	delays, pointers, texts := make([]time.Duration, len(ids)), make([]*time.Duration, len(ids)), make([]string, len(ids))
	for i := range ids {
		delays[i] = time.Duration(rand.IntN(200)) * time.Millisecond
		pointers[i], texts[i] = &delays[i], "hammer"
	}
	if !failed {
		_, err := gen.SnoozeMany(ctx, db, gen.SnoozeManyParams{TaskIDs: ids, LeaseNumbers: numbers, Delays: delays, Namespace: &l.namespace})
		return err
	}
	_, err := gen.FailMany(ctx, db, gen.FailManyParams{TaskIDs: ids, LeaseNumbers: numbers, Errors: texts, RetryAfter: pointers, Namespace: &l.namespace})
	return err
}

func taskRefs(tasks []gen.ClaimedTask) (ids []uuid.UUID, numbers []int) {
	for _, t := range tasks {
		ids, numbers = append(ids, t.ID), append(numbers, t.LeaseNumber)
	}
	return ids, numbers
}

// anyKeys returns up to three random resource keys. Each is a hot key (one that many tasks share), a key that was never used before, or
// occasionally rateKey (the one that has a rate limit). It omits the keys in l.backlogged, which already have many pending tasks.
func (l *limits) anyKeys() []string {
	keys, backlogged := []string{}, *l.backlogged.Load()
	for range rand.IntN(4) {
		key := hotKey(rand.IntN(l.options.Keys))
		switch n := rand.IntN(100); {
		case n < 50:
			key = "new:" + crand.Text()
		case n < 55:
			key = rateKey
		}
		if !slices.Contains(keys, key) && !backlogged[key] {
			keys = append(keys, key)
		}
	}
	return keys
}

// enqueue enqueues tasks one by one, keeping about Options.Backlog of them pending.
func (l *limits) enqueue(ctx context.Context) error {
	for ctx.Err() == nil {
		if l.pending.Load() >= int64(l.options.Backlog) {
			_ = pause(ctx, 10*time.Millisecond)
			continue
		}
		priority := rand.IntN(5) - 2
		_, err := gen.Enqueue(ctx, l.pool, gen.EnqueueParams{TaskName: "hammer", ResourceKeys: l.anyKeys(), Priority: &priority, Namespace: &l.namespace})
		if err != nil {
			return err
		}
		l.pending.Add(1)
		l.count(func(s *limitsSummary) { s.Enqueued++ })
	}
	return nil
}

func (l *limits) enqueueBatches(ctx context.Context) error {
	for ctx.Err() == nil {
		hasCapacity := l.options.Backlog - int(l.pending.Load())
		if hasCapacity <= 0 {
			_ = pause(ctx, 10*time.Millisecond)
			continue
		}
		n := min(hasCapacity, 1+rand.IntN(200))
		names, priorities, keys := make([]string, n), make([]*int, n), make([][]string, n)
		for i := range names {
			priority := rand.IntN(5) - 2
			names[i], priorities[i], keys[i] = "hammer", &priority, l.anyKeys()
		}
		all, err := json.Marshal(keys)
		if err != nil {
			return err
		}
		if _, err = gen.EnqueueArrays(ctx, l.pool, gen.EnqueueArraysParams{TaskNames: names, Priorities: priorities, ResourceKeys: all, Namespace: &l.namespace}); err != nil {
			return err
		}
		l.pending.Add(int64(n))
		l.count(func(s *limitsSummary) { s.Enqueued += n })
	}
	return nil
}

// disturb randomly kills sessions, deletes task rows directly and changes limits.
func (l *limits) disturb(ctx context.Context) error {
	for pause(ctx, disturbEvery) == nil {
		key := hotKey(rand.IntN(l.options.Keys))
		var err error
		switch rand.IntN(10) {
		case 0, 1:
			if backend := l.backends[rand.IntN(len(l.backends))].Load(); backend != 0 {
				_, err = l.pool.Exec(ctx, terminateQuery, backend)
				l.count(func(s *limitsSummary) { s.Killed++ })
			}
		case 2, 3, 4:
			status := []string{"READY", "RUNNING"}[rand.IntN(2)]
			_, err = l.pool.Exec(ctx, deleteQuery, l.namespace, status)
			l.count(func(s *limitsSummary) { s.Deleted++ })
		case 5, 6:
			err = l.declare(ctx, key, rand.IntN(maxCapacity+1))
			l.count(func(s *limitsSummary) { s.Changes++ })
		case 7:
			err = l.closeFor(ctx, key, time.Duration(rand.IntN(500))*time.Millisecond)
			l.count(func(s *limitsSummary) { s.Changes++ })
		}
		if err != nil {
			return err
		}
	}
	return nil
}
