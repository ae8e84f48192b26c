package integration_test

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// X7: the CLI can enqueue tasks with an expiry, and can show, find, count and retry expired tasks.
func cliExpiry(t *testing.T, bin string) {
	s, e := newCLIEnv(t, bin)
	shows := func(want string, args ...string) {
		t.Helper()
		if out := s.run(t, "", args...); !strings.Contains(out, want) {
			t.Errorf("%v printed\n%s\nwant %q", args, out, want)
		}
	}
	id := s.created(t, "code", "--expires-at", "2000-01-01T00:00:00Z", "--window-key", "w", "--window", "1h")
	live := s.created(t, "code", "--expires-after", "1h")
	s.fails(t, 1, "", "differ in payload", "enqueue", "code", "--payload", "2", "--window-key", "w", "--window", "1h")
	shows("REUSED", "enqueue", "code", "--payload", "2", "--window-key", "w", "--window", "1h", "--window-key-only")
	e.sweep(t)
	shows("DISCARDED, expired", "task", id)
	shows("\nexpiry ", "task", live)
	shows("1 task in queue default expired in the last hour", "stats")
	if out := s.run(t, "", "tasks", "--discard-reason", "expired", "--json"); !strings.Contains(out, id) || strings.Contains(out, live) {
		t.Errorf("the expired tasks are %s", out)
	}
	s.fails(t, 1, "", "expired at", "retry", id)
	shows("RETRIED", "retry", "--discard-reason", "expired", "--ignore-expiry", "--yes")
}

// The statement that diagnose suggests for resuming a halted sequence works even if the task that halted it has since expired.
func TestX7_RemedyForAnExpiredHalt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	ids := e.sequence(t, 2)
	e.discardByHandler(t, e.wantDue(t, ids[0])[0])
	exec(t, e.pool, "update pgqueue.task set expires_at = created_at where namespace = $1::text and id = $2", e.ns, ids[0])
	remedy := value[string](t, e.pool, "select remedy from pgqueue.diagnose(namespace => $1::text) where remedy like '%pgqueue.retry(%'", e.ns)
	statements := strings.Split(remedy, "`")
	exec(t, e.pool, statements[len(statements)-2])
	e.runInOrder(t, ids...)
}

func TestX7_DrainAndWebUI(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	client := e.client(t)
	code := pgqueue.Define("code", pgqueue.TaskOptions[int]{ExpiresAfter: time.Hour})
	stale, err := code.Enqueue(t.Context(), client, 1, pgqueue.WithExpiresAt(time.Unix(1, 0)))
	noError(t, err)
	live, err := code.Enqueue(t.Context(), client, 2)
	noError(t, err)
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(w, code, func(context.Context, *pgqueue.Task[int]) error { return nil })
	noError(t, w.RunUntilEmpty(t.Context()))
	e.wantStatus(t, live.TaskID, gen.TaskStatusSuccessful)
	e.wantStatus(t, stale.TaskID, gen.TaskStatusDiscarded)

	site, id := e.ui(t, pgqueueui.Options{AllowWrite: true}), stale.TaskID.String()
	site.get(t, "/tasks/"+id, http.StatusOK, "<strong>Expired</strong>", "<dt>Expiry</dt>")
	site.get(t, "/errors", http.StatusOK, "Expired in the last hour", "1 code")
	if page := site.get(t, "/tasks?discard_reason=expired", http.StatusOK, id); strings.Contains(page, live.TaskID.String()) {
		t.Error("the search found a task that has not expired")
	}
	site.get(t, "/operate?do=retry&id="+id, http.StatusOK, `name="ignore_expiry"`)
	site.send(t, http.MethodPost, "/operate", url.Values{"do": {"retry"}, "id": {id}, "ignore_expiry": {"true"}}, nil)
	e.wantStatus(t, stale.TaskID, gen.TaskStatusReady)
}
