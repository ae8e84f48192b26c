package pgqueue

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/checkpoint"
)

// NoFailureTask is a value for [TaskOptions.OnFailure] that makes [Client.Register] remove the failure task that is declared for the type
// in the database. If OnFailure is nil, Register leaves the declared failure task unchanged.
var NoFailureTask Definition = &TaskType[json.RawMessage]{}

// Failure describes the task that a failure task was enqueued for; see [TaskOptions.OnFailure].
type Failure struct {
	// TaskID, Name and Queue identify the failed task, which may have been pruned.
	TaskID      TaskID
	Name, Queue string
	// Status is Failed, Lost or Discarded.
	Status TaskStatus
	// Attempt is the number of attempts that the failed task used.
	Attempt  int
	FailedAt time.Time
	// Error is the error message of the attempt that ended the task, or the reason why the task was discarded. ErrorType and ErrorTrace may
	// be empty.
	Error, ErrorType, ErrorTrace string
	// Progress is the last value that the failed task's handler passed to SetProgress, or nil.
	Progress json.RawMessage

	codec      valueCodec
	generation uuid.UUID
	steps      map[string]checkpoint.Step
}

// Saved reports whether the failed task stored a result for the named step, or finished the named sleep or wait for a signal.
//
// If it returns false for a [Step], the step may still have had its effect; see [Failure.IdempotencyKey]. If it returns false for
// a [StepTx], the step's writes were not committed.
func (f *Failure) Saved(name string) bool { return f.steps[name].State == gen.StepStateDone }

// Step decodes the result of the failed task's named step, or the value of the named signal that it received, into the value that result
// points to. If [Failure.Saved] is false for name, Step returns false and leaves result unchanged.
func (f *Failure) Step(name string, result any) (bool, error) {
	if !f.Saved(name) {
		return false, nil
	}
	if err := f.codec.unmarshal(f.steps[name].Result, result); err != nil {
		return true, fmt.Errorf("pgqueue: decode the result of step %q of the failed task: %w", name, err)
	}
	return true, nil
}

// IdempotencyKey returns the idempotency key that the named [Step] of the failed task received, or would have received had it run. Use the
// key to find or undo an external effect, such as a payment, if a crash or a timeout prevented the step from saving its result.
func (f *Failure) IdempotencyKey(step string) string {
	return uuid.NewSHA1(f.generation, []byte(step)).String()
}

// Failure describes the failed task that this failure task was enqueued for; see [TaskOptions.OnFailure]. The Args and Metadata
// of t are those of the failed task. If t is not a failure task, it returns [ErrInvalidState].
func (t *Task[T]) Failure(ctx context.Context) (*Failure, error) {
	if t.failure != nil {
		return failureFrom(valueCodec{}, *t.failure)
	}
	if t.client != nil {
		found, err := taskCall(ctx, t.run.worker, func(db gen.DB) ([]gen.TaskFailure, error) {
			return gen.GetFailure(ctx, db, gen.GetFailureParams{TaskID: t.ID, Namespace: &t.client.namespace})
		})
		if err != nil {
			return nil, err
		}
		if len(found) > 0 {
			return failureFrom(t.client.codec, found[0])
		}
	}
	return nil, &Error{Code: "PQ009", Message: fmt.Sprintf("invalid state: task %s is not a failure task", t.ID), err: ErrInvalidState}
}

func (t *Task[T]) setFailure(f *gen.TaskFailure) { t.failure = f }

func init() {
	checkpoint.SetFailure = func(task any, f *gen.TaskFailure) {
		task.(interface{ setFailure(f *gen.TaskFailure) }).setFailure(f)
	}
	checkpoint.Declaration = func(taskType any) gen.DeclareTaskParams { return taskType.(Definition).declaration() }
}

func failureFrom(codec valueCodec, g gen.TaskFailure) (*Failure, error) {
	f := &Failure{
		TaskID: g.FailedTaskID, Name: g.TaskName, Queue: g.Queue, Status: g.Status, Attempt: g.Attempt, FailedAt: g.FailedAt,
		Error: value(g.Error), ErrorType: value(g.ErrorType), ErrorTrace: value(g.ErrorTrace), Progress: g.Progress,
		generation: g.Generation, codec: codec,
	}
	err := json.Unmarshal(g.Steps, &f.steps)
	if err == nil {
		err = codec.decodeCheckpoint(f.steps, &f.Progress)
	}
	if err != nil {
		return nil, fmt.Errorf("pgqueue: decode the steps of the failed task: %w", err)
	}
	return f, nil
}

// FailureLinks returns a [FailureLink] for each of the given tasks that has a failure task (see [TaskOptions.OnFailure]) or is itself a
// failure task. The link identifies the related task; see pgqueue.list_failure_links.
func (c *Client) FailureLinks(ctx context.Context, ids []TaskID) ([]FailureLink, error) {
	return callInPages(ctx, c, ids, func(db gen.DB, page []TaskID) ([]FailureLink, error) {
		return gen.ListFailureLinks(ctx, db, gen.ListFailureLinksParams{TaskIDs: page, Namespace: &c.namespace})
	})
}

// failureConflict describes why OnFailure is invalid, or returns "".
func (o *TaskOptions[T]) failureConflict() string {
	switch next := o.OnFailure.(type) {
	case nil:
	case *TaskType[T]:
		return next.failureTypeProblem(o.OnFailureDiscarded)
	case *TaskType[json.RawMessage]:
		return next.failureTypeProblem(o.OnFailureDiscarded)
	default:
		return "OnFailure gets the failed task's arguments, so its type must have the same ones, or json.RawMessage"
	}
	if o.OnFailureDiscarded {
		return "OnFailureDiscarded needs OnFailure"
	}
	return ""
}

func (t *TaskType[T]) failureTypeProblem(discarded bool) string {
	switch {
	case t == nil:
		return "OnFailure is a nil *TaskType: define that type first"
	case t.name == "" && discarded:
		return "OnFailureDiscarded needs OnFailure"
	case t.options.ResourceKeys != nil:
		return "the database enqueues OnFailure and cannot call its ResourceKeys function: declare resource_keys with pgqueue.declare_task instead"
	case t.options.ResourceCosts != nil:
		return "the database enqueues OnFailure and cannot call its ResourceCosts function: declare resource_costs with pgqueue.declare_task instead"
	}
	return ""
}

func (t *TaskType[T]) failureType() Definition {
	if t.options.OnFailure == NoFailureTask {
		return nil
	}
	return t.options.OnFailure
}

// checkFailureTypes returns an error if a handled task type has OnFailure but the database has no failure task declared for that type,
// since the failure task would silently never run. If the database's declaration differs from OnFailure, it only warns, because the
// declaration may come from a newer deployment.
func (w *Worker) checkFailureTypes(ctx context.Context) error {
	var wanted []gen.DeclareTaskParams
	for _, h := range w.handlers {
		if h.definition != nil && h.definition.failureType() != nil {
			wanted = append(wanted, h.definition.declaration())
		}
	}
	if wanted == nil {
		return nil
	}
	declared, err := workerCall(ctx, w, func(db gen.DB) ([]gen.FailureType, error) {
		return gen.ListFailureTypes(ctx, db, gen.ListFailureTypesParams{Namespace: &w.client.namespace})
	})
	if err != nil {
		return err
	}
	for _, p := range wanted {
		i := slices.IndexFunc(declared, func(d gen.FailureType) bool { return d.TaskName == p.TaskName })
		if own := w.client.declared("type", p.TaskName); i < 0 && own.release != nil {
			ignored, err := workerCall(ctx, w, func(db gen.DB) (bool, error) { return w.client.logIgnoredIn(ctx, db, own) })
			if err != nil {
				return err
			} else if ignored {
				continue // another release has removed the failure task, which must not keep this one's replicas from restarting
			}
		}
		if i < 0 {
			return fmt.Errorf("pgqueue: task type %q has OnFailure, but the database does not know it: call Client.Register with the type first", p.TaskName)
		}
		if d := declared[i]; d.OnFailure != *p.OnFailure || d.OnFailureDiscarded != value(p.OnFailureDiscarded) {
			w.log.Warn("OnFailure differs from the declaration in the database, which applies: call Client.Register to change it",
				"name", p.TaskName, "on_failure", d.OnFailure, "on_failure_discarded", d.OnFailureDiscarded)
		}
	}
	return nil
}
