package enqueue_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func TestW10_AWindowCanCompareOnlyItsKey(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	for name, path := range requestPaths(t.Context(), e) {
		e := e.NewNamespace()
		client := e.Client(t)
		for _, payload := range []string{"1", "2"} {
			r := pgqueue.Request{TaskName: "hook", Payload: json.RawMessage(payload), WindowKey: "w", Window: time.Hour, WindowKeyOnly: true}
			if err := path.send(client, r); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if got := Value[string](t, e.Pool, "select string_agg(payload::text, ' ') from pgqueue.task where namespace = $1::text and name = 'hook'",
			e.NS); got != "1" {
			t.Errorf("%s stored the payloads %s", name, got)
		}
	}

	hook := pgqueue.Define("send", pgqueue.TaskOptions[int]{UniqueRequest: func(int) string { return "w" }, Window: time.Hour, WindowKeyOnly: true})
	NoError(t, e.Client(t).Register(t.Context(), hook))
	first := e.Create(t, e.Window("w", time.Hour))
	other := e.Window("other", time.Hour)
	other.ActiveKey = new("k")
	e.Create(t, other)
	other.WindowKey = new("w") // reuse first's window key in a different request, whose active key another task holds
	WantReused(t, e.Enqueue(t, other), first, gen.DuplicateMatchWindow)
	other.WindowKeyOnly = new(false)
	WantRejection(t, TryEnqueue(t, e.Pool, other), "PQ001")

	for _, call := range []string{"enqueue", "declare_task"} {
		_, err := e.Pool.Exec(t.Context(), "select pgqueue."+call+"('a', window_key_only => true, namespace => $1::text)", e.NS)
		WantError(t, err, "PQ007")
	}
}

func TestW11_AConflictNamesTheFieldsThatDiffer(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	base := NewEnv(t)
	type request = pgqueue.Request
	one, two := json.RawMessage(`"1"`), json.RawMessage(`{"a": 2}`)
	for _, c := range []struct {
		first, second request
		between       string // SQL to run between the two requests, with the namespace as $1
		want          string
	}{
		{first: request{Payload: one}, second: request{Payload: two, MaxAttempts: 2}, want: "payload"},
		{first: request{Payload: one, Metadata: two}, second: request{Payload: one}, want: "metadata"},
		{first: request{}, second: request{Queue: "q", Priority: new(1), ActiveKey: "k"}, want: "active_key, priority, queue"},
		{first: request{ResourceKeys: []string{"a"}, Unique: true}, second: request{FairnessKey: "f"}, want: "fairness_key, resource_keys"},
		{first: request{SequenceKey: "s"}, second: request{SequenceKey: "t"}, want: "sequence_key"},
		{first: request{Delay: 25 * time.Hour}, second: request{Delay: time.Hour}, want: "delay"},
		{first: request{RunAfter: Noon}, second: request{Delay: time.Hour}, want: "delay, run_after"},
		{first: request{Delay: time.Hour, ScheduledAt: Noon}, second: request{Delay: time.Hour, Payload: one}, want: "payload"},
		{first: request{Payload: one}, second: request{Payload: two}, between: "delete from pgqueue.task where namespace = $1::text"},
		// To name the differing fields, _differing_fields rebuilds the first request from its task. Here a LATEST enqueue has overwritten
		// that task's payload and metadata, so the request cannot be rebuilt and the error names no fields.
		{
			first: request{Payload: one, ActiveKey: "k"}, second: request{Payload: two, ActiveKey: "k"},
			between: `select pgqueue.enqueue('t', '{"a": 2}', metadata => '1', active_key => 'k', on_duplicate => 'LATEST', namespace => $1::text)`,
		},
	} {
		e := base.NewNamespace()
		client := e.Client(t)
		send := func(r request) error {
			r.TaskName, r.WindowKey, r.Window = "t", "w", time.Hour
			return ErrorOf(client.Enqueue(t.Context(), r))
		}
		NoError(t, send(c.first))
		if c.between != "" {
			Exec(t, e.Pool, c.between, e.NS)
		}
		conflict, ok := errors.AsType[*pgqueue.Error](send(c.second))
		if !ok || !errors.Is(conflict, pgqueue.ErrConflict) {
			t.Fatalf("%q: %v, want a conflict", c.want, conflict)
		}
		_, named, _ := strings.Cut(conflict.Error(), " differ in ")
		if named != c.want || strings.Join(conflict.DifferingFields(), ", ") != c.want {
			t.Errorf("%v, fields %q; want %q", conflict, conflict.DifferingFields(), c.want)
		}
		if !strings.HasSuffix(conflict.Message, "accepted as task "+conflict.TaskID.String()) {
			t.Errorf("the message has changed since its release: %s", conflict.Message)
		}
	}
}
