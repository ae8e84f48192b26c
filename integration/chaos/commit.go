package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/Shopify/toxiproxy/v2"
	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// cutter is a producer that loses its connection just before or just after the server receives its COMMIT, and then retries the request.
// Because it chooses which of the two happens, it knows the correct result of the retry: REUSED with the original task if only the reply
// was lost, or CREATED if the COMMIT never arrived.
type cutter struct {
	producer

	proxy         *toxiproxy.Proxy
	cluster       *cluster
	before, after int
}

// commitTimeout is how long a cutter waits for the reply to a COMMIT that cannot arrive.
const commitTimeout = 300 * time.Millisecond

func (k *cutter) cutCommits(ctx context.Context, ph *phase) error {
	for ph.active(ctx) {
		r := k.source.fresh(k.random)
		r.work.Window = "commit-" + k.name + "-" + uuid.NewString()
		if k.random.IntN(2) == 0 {
			r.work.Active = r.work.Window
		}
		side := [...]string{upstream, downstream}[k.random.IntN(2)]
		first, sent, lost, err := k.loseCommit(ctx, r, side)
		if err != nil {
			return err
		}
		if sent {
			k.ledger.recordNoReply([]*request{r}, true)
		}
		outcomes, err := k.deliver(ctx, []*request{r})
		if err != nil {
			return err
		}
		if lost && len(outcomes) == 1 {
			k.checkRetry(r, side, first, outcomes[0])
		}
		sleep(ctx, time.Duration(k.random.IntN(100))*time.Millisecond)
	}
	return nil
}

// loseCommit enqueues r in a transaction, and makes the proxy disrupt the commit. If side is upstream, the proxy drops the COMMIT. If side
// is downstream, it drops the server's reply.
//
// The return value "first" is the task ID that the enqueue returned. "sent" reports whether the client got as far as sending the COMMIT,
// and "lost" whether the COMMIT then failed or timed out, as intended.
func (k *cutter) loseCommit(ctx context.Context, r *request, side string) (first uuid.UUID, sent, lost bool, err error) {
	calling, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	call, err := r.make()
	if err != nil {
		return first, false, false, err
	}
	tx, err := k.pool.Begin(calling)
	if err != nil {
		return first, false, false, nil
	}
	defer rollback(ctx, tx)
	receipt, err := k.client.EnqueueTx(calling, tx, call)
	if err != nil {
		return first, false, false, nil
	}
	remove, err := blackhole(k.proxy, side)
	if err != nil {
		return first, false, false, err
	}
	committing, giveUp := context.WithCancel(ctx)
	defer giveUp()
	reply := make(chan error, 1)
	go func() { reply <- tx.Commit(committing) }()
	sleep(ctx, commitTimeout)
	if side == downstream {
		// Giving up sends a cancel request, which would abort a COMMIT that a busy server has not finished yet.
		err = k.waitUntilStored(ctx, receipt.TaskID)
	}
	giveUp()
	failed := <-reply
	return receipt.TaskID, true, failed != nil, errors.Join(err, remove())
}

// waitUntilStored waits until a session that bypasses the proxies sees the task.
func (k *cutter) waitUntilStored(ctx context.Context, task uuid.UUID) error {
	ctx, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()
	for {
		stored, err := one[bool](ctx, k.cluster.admin(), storedSQL, task)
		if err != nil {
			return fmt.Errorf("wait for the COMMIT of task %s: %w", task, err)
		}
		if stored {
			return nil
		}
		sleep(ctx, 10*time.Millisecond)
	}
}

func (k *cutter) checkRetry(r *request, side string, first uuid.UUID, o pgqueue.Outcome) {
	k.ledger.mu.Lock()
	defer k.ledger.mu.Unlock()
	switch {
	case o.Err != nil:
		k.ledger.problem("the retry of %s was refused: %v", r.work.Window, o.Err)
	case side == downstream && (o.Created() || o.TaskID != first):
		k.ledger.problem("the answer to the COMMIT of task %s was lost, and the retry got %s %s", first, o.Disposition, o.TaskID)
	case side == upstream && (!o.Created() || o.TaskID == first):
		k.ledger.problem("the COMMIT of task %s was lost, and the retry got %s %s", first, o.Disposition, o.TaskID)
	}
	if side == downstream {
		k.after++
	} else {
		k.before++
	}
}
