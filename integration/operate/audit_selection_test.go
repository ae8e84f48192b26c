package operate_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestQ6_NoPayloadText(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	const payload = `{"card": "card-81"}`
	for field, value := range map[string]string{"payload": "card-81", "payload_contains": payload} {
		createdID(t, s, "charge", "--payload", payload)
		s.Run(t, "", "discard", "--status", "READY", "--name", "charge", "--"+strings.ReplaceAll(field, "_", "-"), value, "--yes")

		createdID(t, s, "charge", "--payload", payload)
		query := url.Values{"do": {"discard"}, "status": {"READY"}, "name": {"charge"}, field: {value}}
		path := site.Send(t, http.MethodGet, "/sweeps?"+query.Encode(), nil, nil).RedirectPath(t)
		site.GetWhenLoaded(t, path, "Discard 1 task?", "card-81")
		site.Send(t, http.MethodPost, path, url.Values{}, nil)
		site.GetWhenLoaded(t, path, "1 changed")
	}
	entries := auditLog(t, e)
	if len(entries) != 4 || strings.Contains(Show(entries), "card-81") {
		t.Fatalf("the audit log is %s", Show(entries))
	}
	for _, entry := range entries {
		WantInOutput(t, *entry.Selection, "charge", "payload", "(not recorded)")
	}
}

// The tasks need several batches, each of which gets a part of the period.
func TestQ6_WholeSpread(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	ids := delayedTasks(t, e, 1200)
	check := func(spread string) {
		t.Helper()
		// A task's due time counts from the time of its batch.
		const wrong = `select count(*) from (
				select t.run_after - t.requeued_at - $2::text::interval * (row_number() over (order by t.id) - 1) / 1200 as error
				from pgqueue.task_live t where t.namespace = $1) t
			where abs(extract(epoch from error)) > 0.001`
		if n := Value[int](t, e.Pool, wrong, e.NS, spread); n > 0 {
			t.Errorf("%d tasks are not spread evenly over %s", n, spread)
		}
		entries := auditLog(t, e)
		if last := entries[len(entries)-1]; last.Count != 1200 || Show(last.Arguments) != `{"spread":"`+spread+`"}` {
			t.Errorf("the entry is %s, want a spread of %s", Show(last), spread)
		}
	}
	s.Run(t, "", "run-now", "--status", "SCHEDULED", "--spread", "5m", "--yes")
	check("00:05:00")
	ctx, client := pgqueue.WithAudit(t.Context(), pgqueue.Audit{Actor: "ada"}), e.Client(t)
	NoError(t, ErrorOf(client.RunNow(ctx, ids, pgqueue.RunNowOptions{Spread: time.Hour})))
	check("01:00:00")

	wantRefusal := func(options pgqueue.RunNowOptions) {
		t.Helper()
		if _, err := client.RunNow(ctx, ids, options); err == nil || !strings.Contains(err.Error(), "TotalTasks") {
			t.Errorf("%+v gives %v", options, err)
		}
	}
	wantRefusal(pgqueue.RunNowOptions{TasksBefore: -1})
	wantRefusal(pgqueue.RunNowOptions{TasksBefore: 1, TotalTasks: 1200})
	for _, arguments := range []string{"tasks_before => -1", "tasks_before => 2, total_tasks => 2"} {
		_, err := e.Pool.Exec(t.Context(), "select pgqueue.run_now(array[$1::uuid], "+arguments+")", ids[0].String())
		WantError(t, err, "22023")
	}
}
