package worker_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/stdlib"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// A16, D20: with database/sql, a burst of callers shares a few connections, and enqueues that wait for a key block no others.
func TestD20_SQLClientLimitsItsConnections(t *testing.T) {
	t.Parallel()
	const callers, duplicates = 150, 6
	pool := pgtest.New(t).DirectPool(t)
	db := stdlib.OpenDB(*pool.Config().ConnConfig)
	db.SetMaxOpenConns(callers / 3) // protects the server if the client has no limit of its own
	t.Cleanup(func() { NoError(t, db.Close()) })
	client, err := pgqueue.NewSQLClient(t.Context(), db, pgqueue.Config{})
	NoError(t, err)

	tx, err := pool.Begin(t.Context())
	NoError(t, err)
	defer tx.Rollback(context.Background())
	held := pgqueue.Request{TaskName: "send", ActiveKey: "held"}
	holder, err := client.EnqueueTx(t.Context(), tx, held)
	NoError(t, err)
	waiting := make(chan error, duplicates)
	for range duplicates {
		go func() {
			got, err := client.Enqueue(t.Context(), held)
			if err == nil && got.TaskID != holder.TaskID {
				err = fmt.Errorf("a duplicate of %s got %+v", holder.TaskID, got)
			}
			waiting <- err
		}()
	}
	RunCallers(callers, func(int) {
		if _, err := client.Enqueue(t.Context(), pgqueue.Request{TaskName: "send"}); err != nil {
			t.Error(err)
		}
	})
	RunCallers(callers, func(int) {
		if _, err := client.Await(t.Context(), pgqueue.TaskID{1}); !errors.Is(err, pgqueue.ErrUnknownTask) {
			t.Errorf("Await returns %v", err)
		}
	})
	NoError(t, tx.Commit(t.Context()))
	for range duplicates {
		NoError(t, Wait(t, waiting))
	}
	if waits := db.Stats().WaitCount; waits > 0 {
		t.Errorf("%d calls found all %d connections in use", waits, callers/3)
	}
}
