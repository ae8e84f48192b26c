package worker_test

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueotel"
)

func TestBaggageReachesTheHandlerAndCausesNoConflict(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	telemetry, err := pgqueueotel.New(pgqueueotel.Config{
		TracerProvider: sdktrace.NewTracerProvider(),
		Propagator:     propagation.NewCompositeTextMapPropagator(propagation.TraceContext{}, propagation.Baggage{}),
	})
	NoError(t, err)
	client, err := pgqueue.NewClient(t.Context(), e.Pool, pgqueue.Config{Middleware: []pgqueue.Middleware{telemetry}, Logger: NewLogger(t)})
	NoError(t, err)
	for i, text := range []string{"request=1", "request=2", ""} {
		bag, err := baggage.Parse(text)
		NoError(t, err)
		got, err := PlainJob.Enqueue(baggage.ContextWithBaggage(t.Context(), bag), client, Job{}, pgqueue.WithWindowKey("w", time.Hour))
		if err != nil || got.Created() != (i == 0) {
			t.Errorf("with the baggage %q: %+v, %v", text, got, err)
		}
	}
	var seen string
	var metadata map[string]string
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{ExitWhenEmpty: true, NoListen: true})
	pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
		seen = baggage.FromContext(ctx).String()
		return json.Unmarshal(task.Metadata, &metadata)
	})
	NoError(t, w.Run(t.Context()))
	if seen != "request=1" || metadata["baggage"] != seen {
		t.Errorf("the handler has the baggage %q and the metadata %v", seen, metadata)
	}
}

// Released clients store a propagator's fields like the caller's own metadata. Their windows stay valid, also during a rollout.
func TestTraceFieldsBesideReleasedClients(t *testing.T) {
	t.Parallel()
	e, ctx := NewEnv(t), t.Context()
	client := e.Client(t)
	plain := func(metadata string) pgqueue.Request {
		return pgqueue.Request{TaskName: "job", Window: time.Hour, Metadata: json.RawMessage(metadata)}
	}
	traced := func(metadata, value string) pgqueue.Request {
		r := plain(metadata)
		r.SetTrace(map[string]string{"b3": value})
		r.SetTrace(map[string]string{"baggage": value}) // a second middleware
		return r
	}
	released := plain(`{"by": 1, "b3": "x", "baggage": "x"}`)
	for name, c := range map[string]struct {
		first, second pgqueue.Request
		pruned        bool
		want          error
	}{
		"new, pruned":            {traced(`{}`, "x"), traced(`{}`, "y"), true, nil},
		"released first":         {released, traced(`{"by": 1}`, "y"), false, nil},
		"released first, pruned": {released, traced(`{"by": 1}`, "x"), true, nil},
		"released second":        {traced(`{"by": 1}`, "x"), released, false, nil},
		"other metadata":         {traced(`{"by": 1}`, "x"), traced(`{"by": 2}`, "x"), false, pgqueue.ErrConflict},
		"other than released":    {released, traced(`{"by": 2}`, "x"), false, pgqueue.ErrConflict},
		"no object":              {traced(`{}`, "x"), plain(`1`), false, pgqueue.ErrConflict},
		"the caller's baggage":   {plain(`{"baggage": "1 bag"}`), plain(`{"baggage": "2 bags"}`), false, pgqueue.ErrConflict},
	} {
		c.first.WindowKey, c.second.WindowKey = name, name
		first, err := client.Enqueue(ctx, c.first)
		NoError(t, err)
		if c.pruned {
			Exec(t, e.Pool, "delete from pgqueue.task where namespace = $1 and id = $2::text::uuid", e.NS, first.TaskID.String())
		}
		if got, err := client.Enqueue(ctx, c.second); !errors.Is(err, c.want) || err == nil && got.TaskID != first.TaskID {
			t.Errorf("%s: %+v, %v, want %v", name, got, err, c.want)
		}
	}
}
