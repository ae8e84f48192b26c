package worker_test

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// parseLog counts the statements that a pool prepares, by their first word.
type parseLog struct {
	mu       sync.Mutex
	prepared map[string]int
}

// Write takes a line of pgx's protocol trace. That of a Parse message is: F, Parse, its size, and then "name" "statement".
func (l *parseLog) Write(line []byte) (int, error) {
	if words := strings.Fields(string(line)); len(words) > 4 && words[0] == "F" && words[1] == "Parse" && words[3] != `""` {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.prepared[strings.ToLower(strings.Trim(words[4], `"`))]++
	}
	return len(line), nil
}

func (l *parseLog) watch(c *pgxpool.Config) {
	build := c.ConnConfig.BuildFrontend
	c.ConnConfig.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		frontend := build(r, w)
		frontend.Trace(l, pgproto3.TracerOptions{SuppressTimestamps: true})
		return frontend
	}
}

// Case53: a pooler shares prepared statements among its clients, and PostgreSQL crashes when one of them describes a FETCH whose cursor
// is gone. So a worker prepares its frequent queries, but no statement that refers to an open cursor.
func TestWorkerPreparesNoStatementOnACursor(t *testing.T) {
	t.Parallel()
	h := NewClientEnv(t)
	log := parseLog{prepared: map[string]int{}}
	pool := h.DB.DirectPool(t, log.watch, func(c *pgxpool.Config) { c.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeCacheStatement })
	client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{Logger: NewLogger(t)})
	NoError(t, err)
	const tasks = 40 // enough for one connection to prepare all that it ever will
	for n := range tasks {
		h.EnqueueJob(t, n)
	}
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 1, NoPrefetch: true})
	pgqueue.Handle(w, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return nil })
	NoError(t, w.RunUntilEmpty(t.Context()))
	if done := Value[int](t, h.Admin, "select count(*) from pgqueue.task where status = 'SUCCESSFUL'"); done != tasks {
		t.Errorf("%d of %d tasks succeeded", done, tasks)
	}

	log.mu.Lock()
	defer log.mu.Unlock()
	if log.prepared["declare"] == 0 {
		t.Errorf("the worker prepared none of its queries, only %v", log.prepared)
	}
	for _, command := range []string{"fetch", "move", "close"} {
		if n := log.prepared[command]; n > 0 {
			t.Errorf("the worker prepared %d %s statements", n, command)
		}
	}
}
