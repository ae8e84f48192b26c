package feature_test

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// The statement that diagnose suggests for resuming a halted sequence works even if the task that halted it has since expired.
func TestX7_RemedyForAnExpiredHalt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	ids := e.Sequence(t, 2)
	e.DiscardByHandler(t, e.WantDue(t, ids[0])[0])
	Exec(t, e.Pool, "update pgqueue.task set expires_at = created_at where namespace = $1::text and id = $2", e.NS, ids[0])
	remedy := Value[string](t, e.Pool, "select remedy from pgqueue.diagnose(namespace => $1::text) where remedy like '%pgqueue.retry(%'", e.NS)
	statements := strings.Split(remedy, "`")
	Exec(t, e.Pool, statements[len(statements)-2])
	e.RunInOrder(t, ids...)
}

func TestX7_DrainAndWebUI(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	client := e.Client(t)
	code := pgqueue.Define("code", pgqueue.TaskOptions[int]{ExpiresAfter: time.Hour})
	stale, err := code.Enqueue(t.Context(), client, 1, pgqueue.WithExpiresAt(time.Unix(1, 0)))
	NoError(t, err)
	live, err := code.Enqueue(t.Context(), client, 2)
	NoError(t, err)
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(w, code, func(context.Context, *pgqueue.Task[int]) error { return nil })
	NoError(t, w.RunUntilEmpty(t.Context()))
	e.WantStatus(t, live.TaskID, gen.TaskStatusSuccessful)
	e.WantStatus(t, stale.TaskID, gen.TaskStatusDiscarded)

	site, id := e.UI(t, pgqueueui.Options{AllowWrite: true}), stale.TaskID.String()
	site.Get(t, "/tasks/"+id, http.StatusOK, "<strong>Expired</strong>", "<dt>Expiry</dt>")
	site.Get(t, "/errors", http.StatusOK, "Expired in the last hour", "1 code")
	if page := site.Get(t, "/tasks?discard_reason=expired", http.StatusOK, id); strings.Contains(page, live.TaskID.String()) {
		t.Error("the search found a task that has not expired")
	}
	site.Get(t, "/operate?do=retry&id="+id, http.StatusOK, `name="ignore_expiry"`)
	site.Send(t, http.MethodPost, "/operate", url.Values{"do": {"retry"}, "id": {id}, "ignore_expiry": {"true"}}, nil)
	e.WantStatus(t, stale.TaskID, gen.TaskStatusReady)
}
