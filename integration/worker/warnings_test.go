package worker_test

import (
	"context"
	"encoding/json"
	"errors"
	"math/big"
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func TestEmptiedStepResultsWarnOnce(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	type (
		session  struct{ token string }
		item     struct{ n int }
		hidden   struct{ n int }
		embedder struct {
			hidden
			At      time.Time
			Zero    hidden
			Skipped hidden `json:"-"`
			Amount  *big.Int
		}
	)
	results := map[string]any{
		"lost_struct": &session{"abc"}, "lost_nested": map[string][]item{"a": {{1}}}, "lost_error": struct{ Err error }{errors.New("no")},
		"lost_number": *big.NewInt(1),
		"empty":       struct{}{}, "set": map[string]struct{}{"a": {}}, "raw": json.RawMessage("{}"), "nil": nil,
		"fields": embedder{hidden: hidden{1}, At: time.Now(), Skipped: hidden{1}, Amount: big.NewInt(1)},
	}
	var log SyncBuffer
	h := NewClientEnv(t)
	w := h.NewWorker(LogTo(t, &log))
	pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) (err error) {
		for name, result := range results {
			err = errors.Join(err, ErrorOf(pgqueue.Step(ctx, task, name, func(context.Context, string) (any, error) { return result, nil })))
		}
		return err
	})
	StartWorker(t, w)
	for n := range 2 {
		h.AwaitStatus(t, h.EnqueueJob(t, n), pgqueue.Successful)
	}
	for name := range results {
		if got, want := strings.Count(log.String(), "step="+name), strings.Count(name, "lost"); got != want {
			t.Errorf("%d warnings for %s, want %d", got, name, want)
		}
	}
}
