package pgqueue

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/checkpoint"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// maxStepTries bounds the repeats of a StepTx after serialization failures.
const maxStepTries = 10

var errAlreadySaved = errors.New("the step is already saved")

// stepStore keeps a run's steps in the database.
type stepStore struct {
	client  *Client
	run     *run
	purpose conn.Purpose
}

func (s stepStore) Load(ctx context.Context) (checkpoint.State, error) {
	found, err := persistently(ctx, s.run.worker, s.purpose, func(ctx context.Context, db gen.DB) (gen.TaskCheckpoint, error) {
		return gen.GetCheckpoint(ctx, db, gen.GetCheckpointParams{TaskID: s.run.ID, LeaseNumber: s.run.LeaseNumber, Namespace: &s.client.namespace})
	})
	state := checkpoint.State{Generation: found.Generation, Progress: found.Progress}
	if err == nil {
		err = json.Unmarshal(found.Steps, &state.Steps)
	}
	return state, err
}

func (s stepStore) save(ctx context.Context, db gen.DB, name string, result json.RawMessage) (gen.SavedStep, error) {
	return gen.SaveStep(ctx, db, gen.SaveStepParams{TaskID: s.run.ID, LeaseNumber: s.run.LeaseNumber, Name: name, Result: result, Namespace: &s.client.namespace})
}

func (s stepStore) Save(ctx context.Context, name string, result json.RawMessage) (json.RawMessage, error) {
	saved, err := persistently(ctx, s.run.worker, s.purpose, func(ctx context.Context, db gen.DB) (gen.SavedStep, error) { return s.save(ctx, db, name, result) })
	return saved.Result, err
}

func (s stepStore) SaveTx(ctx context.Context, name string, f func(pgx.Tx) (json.RawMessage, error)) (json.RawMessage, error) {
	options := pgx.TxOptions{BeginQuery: s.run.lease.beginQuery()}
	for try := 1; ; try++ {
		var saved gen.SavedStep
		err := s.client.db.Transact(ctx, options, func(tx pgx.Tx) error {
			result, err := f(tx)
			if err != nil {
				return err
			}
			if saved, err = s.save(ctx, s.run.worker.beforeCommit(s.run.lease.bind(tx)), name, result); err == nil && !saved.Created {
				return errAlreadySaved
			}
			return wrap(err)
		})
		if err == nil || errors.Is(err, errAlreadySaved) {
			return saved.Result, nil
		}
		server := serverError(err)
		if server != nil && server.Code == codeActiveTransaction && options.BeginQuery != "" {
			options.BeginQuery = "" // f starts with SET TRANSACTION, which no query may precede
			continue
		}
		if server == nil || server.Code != codeRace && !raceOnCitus(server) || try >= maxStepTries || !sleep(ctx, rand.N(time.Millisecond<<try)) {
			return nil, err
		}
	}
}

func (s stepStore) Wait(ctx context.Context, kind gen.StepKind, name string, length time.Duration) (gen.WaitResult, error) {
	return persistently(ctx, s.run.worker, s.purpose, func(ctx context.Context, db gen.DB) (gen.WaitResult, error) {
		id, number, namespace := s.run.ID, s.run.LeaseNumber, &s.client.namespace
		if kind == gen.StepKindSleep {
			return gen.Sleep(ctx, db, gen.SleepParams{TaskID: id, LeaseNumber: number, Name: name, Duration: length, Namespace: namespace})
		}
		return gen.AwaitSignal(ctx, db, gen.AwaitSignalParams{TaskID: id, LeaseNumber: number, Name: name, Timeout: length, Namespace: namespace})
	})
}

// persistently repeats an idempotent call while the database is unreachable, for up to a lease's length. The end of ctx stops the repeats but not a call,
// so a step that has had its effect is saved even after a timeout or during shutdown.
func persistently[T any](ctx context.Context, w *Worker, purpose conn.Purpose, f func(context.Context, gen.DB) (T, error)) (T, error) {
	began := time.Now()
	for failures := 1; ; failures++ {
		trying, cancel := context.WithTimeout(context.WithoutCancel(ctx), w.callLimit())
		result, err := callFor(trying, w.db, purpose, func(db gen.DB) (T, error) { return f(trying, db) })
		cancel()
		if !conn.Unavailable(err) || time.Since(began) > w.config.Lease || !w.db.Backoff(ctx, failures) {
			return result, err
		}
	}
}
