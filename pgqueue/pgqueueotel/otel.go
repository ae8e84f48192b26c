// Package pgqueueotel adds OpenTelemetry traces and metrics to a pgqueue client:
//
//	telemetry, err := pgqueueotel.New(pgqueueotel.Config{})
//	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Middleware: []pgqueue.Middleware{telemetry}})
//
// An enqueue is a producer span whose context is stored in the task's metadata. Each run is a consumer span in a
// separate trace, linked to the enqueue, because a task can run days later and more than once. Names and
// attributes follow OpenTelemetry's messaging conventions.
package pgqueueotel

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/internal/errcopy"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Config selects the trace and metric providers. The zero value uses the global ones.
type Config struct {
	TracerProvider trace.TracerProvider
	MeterProvider  metric.MeterProvider
	// Propagator encodes the trace context in a task's metadata. Defaults to W3C Trace Context. What it adds is ignored when requests with
	// the same window key are compared. What it extracts, such as baggage, is in the handler's context.
	Propagator propagation.TextMapPropagator
}

const scope = "github.com/pgqueue/pgqueue/pgqueue/pgqueueotel"

// Histogram boundaries in seconds. callBuckets, for database calls, has the boundaries of OpenTelemetry's messaging conventions and two
// smaller ones. taskBuckets, for the run and wait times of tasks, extends them to a day.
var (
	callBuckets = []float64{0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10}
	taskBuckets = slices.Concat(callBuckets, []float64{30, 60, 120, 300, 600, 1800, 3600, 21600, 86400})
)

var errAborted = errors.New("panic in middleware, or runtime.Goexit")

type telemetry struct {
	tracer     trace.Tracer
	propagator propagation.TextMapPropagator

	enqueued metric.Int64Counter
	executed metric.Int64Counter
	claimed  metric.Int64Counter
	stuck    metric.Int64Counter
	waited   metric.Float64Histogram
	took     metric.Float64Histogram
	calls    metric.Float64Histogram
}

// New returns middleware for pgqueue.Config. List it first to include other middleware in its timings.
func New(config Config) (pgqueue.Middleware, error) {
	if config.TracerProvider == nil {
		config.TracerProvider = otel.GetTracerProvider()
	}
	if config.MeterProvider == nil {
		config.MeterProvider = otel.GetMeterProvider()
	}
	if config.Propagator == nil {
		config.Propagator = propagation.TraceContext{}
	}
	h := &telemetry{tracer: config.TracerProvider.Tracer(scope), propagator: config.Propagator}
	if err := h.instruments(config.MeterProvider.Meter(scope)); err != nil {
		return pgqueue.Middleware{}, err
	}
	return pgqueue.Middleware{Enqueue: h.enqueue, Handle: h.handle, Claimed: h.onClaimed, Written: h.onWritten, Stuck: h.onStuck}, nil
}

func (h *telemetry) instruments(m metric.Meter) error {
	var errs []error
	counter := func(name, unit, what string) metric.Int64Counter {
		c, err := m.Int64Counter(name, metric.WithUnit(unit), metric.WithDescription(what))
		errs = append(errs, err)
		return c
	}
	seconds := func(name, what string, buckets []float64) metric.Float64Histogram {
		c, err := m.Float64Histogram(name, metric.WithUnit("s"), metric.WithDescription(what), metric.WithExplicitBucketBoundaries(buckets...))
		errs = append(errs, err)
		return c
	}
	h.enqueued = counter("messaging.client.sent.messages", "{message}", "Enqueues by task and outcome: CREATED, REUSED, REPLACED or a rejection's SQLSTATE")
	h.executed = counter("pgqueue.executed", "{execution}", "Executions by task and outcome: success, snooze, failure or broken_off")
	h.claimed = counter("messaging.client.consumed.messages", "{message}", "Tasks claimed")
	h.stuck = counter("pgqueue.stuck", "{execution}", "Handlers that outlived their context")
	h.waited = seconds("pgqueue.wait.duration", "Time from when a task was due to its claim, by the server's clock", taskBuckets)
	h.took = seconds("messaging.process.duration", "Handler duration", taskBuckets)
	h.calls = seconds("messaging.client.operation.duration", "Duration of enqueues, claims and writes of outcomes", callBuckets)
	return errors.Join(errs...)
}

// Observe registers two gauges. pgqueue.tasks counts the tasks of each queue by state. pgqueue.stuck_handlers counts the handlers that are
// still running after their timeout or cancellation. Both are reported until you call Unregister on the result. Each collection reads the
// pending tasks of the client's namespace.
func Observe(provider metric.MeterProvider, client *pgqueue.Client) (metric.Registration, error) {
	m := provider.Meter(scope)
	gauge, err := m.Int64ObservableGauge("pgqueue.tasks", metric.WithUnit("{task}"), metric.WithDescription("Tasks by queue and state"))
	if err != nil {
		return nil, fmt.Errorf("pgqueueotel: %w", err)
	}
	stuckGauge, err := m.Int64ObservableGauge("pgqueue.stuck_handlers", metric.WithUnit("{task}"),
		metric.WithDescription("Tasks still running after their timeout or cancellation"))
	if err != nil {
		return nil, fmt.Errorf("pgqueueotel: %w", err)
	}
	return m.RegisterCallback(func(ctx context.Context, o metric.Observer) error {
		stats, err := client.Stats(ctx)
		if err != nil {
			return err
		}
		handlers, err := client.StuckHandlers(ctx)
		if err != nil {
			return err
		}
		stuck := make(map[string]int64)
		for _, h := range handlers {
			stuck[h.Queue]++
		}
		for _, s := range stats {
			o.ObserveInt64(stuckGauge, stuck[s.Queue], metric.WithAttributes(attribute.String("pgqueue.queue", s.Queue)))
			for state, n := range map[string]int64{
				"ready": s.Ready, "scheduled": s.Scheduled, "running": s.Running, "successful": s.Successful,
				"failed": s.Failed, "lost": s.Lost, "discarded": s.Discarded,
			} {
				o.ObserveInt64(gauge, n, metric.WithAttributes(attribute.String("pgqueue.queue", s.Queue), attribute.String("pgqueue.state", state)))
			}
		}
		return nil
	}, gauge, stuckGauge)
}

func (h *telemetry) enqueue(next pgqueue.EnqueueFunc) pgqueue.EnqueueFunc {
	return func(ctx context.Context, requests []pgqueue.Request) ([]pgqueue.Outcome, error) {
		subject := attribute.Int("messaging.batch.message_count", len(requests))
		if len(requests) == 1 {
			subject = taskName(requests[0].TaskName)
		}
		queue := commonQueue(requests, nil)
		ctx, span := h.tracer.Start(ctx, enqueueSpanName(queue), trace.WithSpanKind(trace.SpanKindProducer), trace.WithAttributes(sending(queue, nil, subject)...))
		for i := range requests {
			h.inject(ctx, &requests[i])
		}
		start := time.Now()
		outcomes, err := next(ctx, requests)
		took, failure := time.Since(start), err
		for i := range requests {
			result := pgqueue.Outcome{Err: err}
			if err == nil {
				result = outcomes[i]
			}
			h.count(ctx, &requests[i], &result)
			if failure == nil {
				failure = result.Err
			}
		}
		if len(outcomes) == 1 && outcomes[0].Err == nil {
			id := outcomes[0].TaskID.String()
			span.SetAttributes(attribute.String("pgqueue.task.id", id), attribute.String("messaging.message.id", id),
				attribute.String("pgqueue.disposition", string(outcomes[0].Disposition)))
		}
		queue = commonQueue(requests, outcomes) // only the receipt has a queue that comes from the type's declaration
		attributes := sending(queue, failure)
		h.calls.Record(ctx, took.Seconds(), metric.WithAttributes(attributes...))
		span.SetName(enqueueSpanName(queue))
		span.SetAttributes(attributes...)
		end(span, failure)
		return outcomes, err
	}
}

// commonQueue returns the queue of all requests, or "" if they have several or it is not known. outcomes may be nil.
func commonQueue(requests []pgqueue.Request, outcomes []pgqueue.Outcome) (common string) {
	for i := range requests {
		queue := requests[i].Queue
		if i < len(outcomes) {
			queue = cmp.Or(outcomes[i].Queue, queue)
		}
		if i > 0 && queue != common {
			return ""
		}
		common = queue
	}
	return common
}

func enqueueSpanName(queue string) string {
	if queue == "" {
		return "enqueue"
	}
	return "enqueue " + queue
}

func (h *telemetry) inject(ctx context.Context, r *pgqueue.Request) {
	carrier := propagation.MapCarrier{}
	h.propagator.Inject(ctx, carrier)
	r.SetTrace(carrier)
}

func (h *telemetry) count(ctx context.Context, r *pgqueue.Request, result *pgqueue.Outcome) {
	outcome, err := string(result.Disposition), result.Err
	var rejected *pgqueue.Error
	switch {
	case errors.As(err, &rejected):
		outcome = rejected.Code
	case err != nil:
		outcome = "error"
	}
	attributes := sending(cmp.Or(result.Queue, r.Queue), err, taskName(r.TaskName), attribute.String("pgqueue.outcome", outcome))
	h.enqueued.Add(ctx, 1, metric.WithAttributes(attributes...))
}

func (h *telemetry) handle(next pgqueue.HandlerFunc) pgqueue.HandlerFunc {
	return func(ctx context.Context, task *pgqueue.Task[json.RawMessage]) error {
		attributes := execution(task.Name, task.Queue)
		options := []trace.SpanStartOption{
			trace.WithNewRoot(), trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(attributes...),
			trace.WithAttributes(attribute.String("pgqueue.task.id", task.ID.String()), attribute.Int("pgqueue.attempt", task.Attempt)),
			trace.WithAttributes(attribute.String("messaging.message.id", task.ID.String())),
		}
		ctx, from := h.extract(ctx, task.Metadata)
		if from.IsValid() {
			options = append(options, trace.WithLinks(trace.Link{SpanContext: from}))
		}
		ctx, span := h.tracer.Start(ctx, "execute "+task.Queue, options...)
		h.waited.Record(ctx, task.Waited.Seconds(), metric.WithAttributes(attributes...))
		start := time.Now()
		err := errAborted // the deferred function sees this value only if next panics or calls runtime.Goexit
		defer func() {
			failure := err
			if pgqueue.IsSnooze(err) {
				failure = nil
			}
			if failure != nil {
				kind := errorType(errcopy.TypeName(failure))
				attributes = append(attributes, kind)
				span.SetAttributes(kind)
			}
			set := metric.WithAttributes(append(attributes, attribute.String("pgqueue.outcome", outcome(ctx, err)))...)
			h.executed.Add(ctx, 1, set)
			h.took.Record(ctx, time.Since(start).Seconds(), set)
			end(span, failure)
		}()
		err = next(ctx, task)
		return err
	}
}

// outcome returns the metric label for a handler's result. The worker cancels the handler's context when it shuts down or loses its lease.
// An error that the handler returns after that is not a failure of the task, so it gets the label broken_off.
func outcome(ctx context.Context, err error) string {
	cause := context.Cause(ctx)
	switch {
	case err == nil:
		return "success"
	case errors.Is(cause, pgqueue.ErrShutdown), errors.Is(cause, pgqueue.ErrLeaseLost):
		return "broken_off"
	case pgqueue.IsSnooze(err):
		return "snooze"
	}
	return "failure"
}

// extract adds to ctx what the enqueue stored in a task's metadata, such as baggage. It returns the enqueue's span separately, because a
// run only links to it. That span is invalid if there is none.
func (h *telemetry) extract(ctx context.Context, metadata json.RawMessage) (context.Context, trace.SpanContext) {
	members := map[string]any{}
	if metadata == nil || json.Unmarshal(metadata, &members) != nil {
		return ctx, trace.SpanContext{}
	}
	carrier := propagation.MapCarrier{}
	for name, value := range members {
		if text, ok := value.(string); ok {
			carrier[name] = text
		}
	}
	extracted := h.propagator.Extract(trace.ContextWithSpanContext(ctx, trace.SpanContext{}), carrier)
	return trace.ContextWithSpan(extracted, trace.SpanFromContext(ctx)), trace.SpanContextFromContext(extracted)
}

func (h *telemetry) onClaimed(ctx context.Context, _ string, tasks int, took time.Duration, err error) {
	set := metric.WithAttributes(operation("claim", "receive", callError(err)...)...)
	h.claimed.Add(ctx, int64(tasks), set)
	h.calls.Record(ctx, took.Seconds(), set)
}

func (h *telemetry) onWritten(ctx context.Context, _ string, _ int, took time.Duration, err error) {
	h.calls.Record(ctx, took.Seconds(), metric.WithAttributes(operation("write", "settle", callError(err)...)...))
}

func (h *telemetry) onStuck(ctx context.Context, _ pgqueue.TaskID, name, queue string, _ error) {
	h.stuck.Add(ctx, 1, metric.WithAttributes(execution(name, queue)...))
}

// operation appends to others the attributes that OpenTelemetry's messaging conventions require: the messaging system, the operation's
// name, and its type, which is given by kind.
func operation(name, kind string, others ...attribute.KeyValue) []attribute.KeyValue {
	return append(others, attribute.String("messaging.system", "pgqueue"), attribute.String("messaging.operation.name", name),
		attribute.String("messaging.operation.type", kind))
}

// sending appends to others the attributes of an enqueue that has ended with err. queue is empty if it is not known.
func sending(queue string, err error, others ...attribute.KeyValue) []attribute.KeyValue {
	if queue != "" {
		others = append(others, attribute.String("messaging.destination.name", queue))
	}
	return operation("enqueue", "send", append(others, callError(err)...)...)
}

// callError returns the attribute error.type for a database call that has failed, which is the SQLSTATE if there is one.
func callError(err error) []attribute.KeyValue {
	if err == nil {
		return nil
	}
	kind := errcopy.TypeName(err)
	if rejected, ok := errors.AsType[*pgqueue.Error](err); ok {
		kind = rejected.Code
	} else if server := conn.ServerError(err); server != nil {
		kind = server.Code
	}
	return []attribute.KeyValue{errorType(kind)}
}

func errorType(kind string) attribute.KeyValue {
	return attribute.String("error.type", cmp.Or(kind, "_OTHER"))
}

func execution(name, queue string) []attribute.KeyValue {
	return operation("execute", "process", taskName(name), attribute.String("pgqueue.queue", queue), attribute.String("messaging.destination.name", queue))
}

func taskName(name string) attribute.KeyValue { return attribute.String("pgqueue.task.name", name) }

func end(span trace.Span, err error) {
	if err != nil {
		span.RecordError(err)
		span.SetStatus(codes.Error, err.Error())
	}
	span.End()
}
