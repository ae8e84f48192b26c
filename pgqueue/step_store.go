package pgqueue

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/checkpoint"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// maxStepTries is the maximum number of times that StepTx runs its transaction if it keeps getting serialization failures.
const maxStepTries = 10

const codeStatementTimeout = "57014"

var errAlreadySaved = errors.New("the step is already saved")

// stepStore keeps a run's steps in the database.
type stepStore struct {
	client *Client
	run    *run
}

func (s stepStore) Load(ctx context.Context) (checkpoint.State, error) {
	found, err := retryWhileUnavailable(ctx, s, func(ctx context.Context, db gen.DB) (gen.TaskCheckpoint, error) {
		return gen.GetCheckpoint(ctx, db, gen.GetCheckpointParams{
			TaskID: s.run.ID, LeaseNumber: s.run.LeaseNumber, Errors: new(true), Namespace: &s.client.namespace,
		})
	})
	state := checkpoint.State{Generation: found.Generation, Progress: found.Progress}
	if err == nil {
		err = json.Unmarshal(found.Steps, &state.Steps)
	}
	if err == nil {
		err = s.client.codec.decodeCheckpoint(state.Steps, &state.Progress)
	}
	return state, err
}

// save encodes a step's result, has send store it, and decodes the result that is stored.
func (s stepStore) save(name string, result json.RawMessage, send func(gen.SaveStepParams) (gen.SavedStep, error)) (gen.SavedStep, error) {
	stored, err := s.client.codec.encode("result", result)
	if err != nil {
		return gen.SavedStep{}, err
	}
	saved, err := send(gen.SaveStepParams{TaskID: s.run.ID, LeaseNumber: s.run.LeaseNumber, Name: name, Result: stored, Namespace: &s.client.namespace})
	if err == nil {
		err = s.client.codec.decode(&saved.Result)
	}
	return saved, err
}

// Save goes on after ctx has ended, because the step has run, and would otherwise run again.
func (s stepStore) Save(ctx context.Context, name string, result json.RawMessage) (json.RawMessage, error) {
	saved, err := s.save(name, result, func(p gen.SaveStepParams) (gen.SavedStep, error) {
		return retryWhileUnavailable(context.WithoutCancel(ctx), s, func(ctx context.Context, db gen.DB) (gen.SavedStep, error) {
			return gen.SaveStep(ctx, db, p)
		})
	})
	return saved.Result, err
}

func (s stepStore) SaveTx(ctx context.Context, name string, db *sql.DB, f func(gen.DB) (json.RawMessage, error)) (json.RawMessage, error) {
	first := s.run.lease.lockQuery()
	for try := 1; ; try++ {
		var saved gen.SavedStep
		var result json.RawMessage
		err := s.transact(ctx, db, first, func(tx gen.DB) (err error) {
			result, err = f(tx)
			return err
		}, func(tx gen.DB) (err error) {
			saved, err = s.save(name, result, func(p gen.SaveStepParams) (gen.SavedStep, error) {
				return gen.SaveStep(ctx, s.run.worker.beforeCommit(s.run.lease.bind(tx)), p)
			})
			if err == nil && !saved.Created {
				return errAlreadySaved
			}
			return wrap(err)
		})
		if err == nil || errors.Is(err, errAlreadySaved) {
			return saved.Result, nil
		}
		if conn.NeedsFirstQuery(err) && first != "" {
			first = ""
			continue
		}
		server := serverError(err)
		if server == nil || server.Code != codeRace && !raceOnCitus(server) || try >= maxStepTries || !sleep(ctx, rand.N(time.Millisecond<<try)) {
			return nil, err
		}
	}
}

// transact runs the query first, unless it is empty, and then f and save, in a transaction of db. If db is nil, it uses the client's pool.
func (s stepStore) transact(ctx context.Context, db *sql.DB, first string, f, save func(gen.DB) error) error {
	if db != nil {
		return conn.LendSQL(ctx, db, first, f, save)
	}
	var options pgx.TxOptions
	if first != "" {
		options.BeginQuery = "begin; " + first + "; " + conn.HoldQuery //sql:connection
		options.CommitQuery = conn.ReleaseQuery + "; commit"
	}
	return s.client.db.Transact(ctx, options, func(tx pgx.Tx) error {
		if err := f(tx); err != nil {
			return err
		}
		return save(tx)
	})
}

func (s stepStore) SaveError(ctx context.Context, name string, failure json.RawMessage) error {
	failure, err := s.client.codec.encodeStepError(failure)
	if err != nil {
		return err
	}
	p := gen.SaveStepErrorParams{TaskID: s.run.ID, LeaseNumber: s.run.LeaseNumber, Name: name, Error: failure, Namespace: &s.client.namespace}
	_, err = retryWhileUnavailable(ctx, s, func(ctx context.Context, db gen.DB) (bool, error) { return gen.SaveStepError(ctx, db, p) })
	return err
}

func (s stepStore) DeleteErrors(ctx context.Context, names []string) error {
	p := gen.DeleteStepErrorsParams{TaskID: s.run.ID, LeaseNumber: s.run.LeaseNumber, Names: names, Namespace: &s.client.namespace}
	_, err := retryWhileUnavailable(ctx, s, func(ctx context.Context, db gen.DB) (int, error) { return gen.DeleteStepErrors(ctx, db, p) })
	return err
}

func (s stepStore) Wait(ctx context.Context, w checkpoint.Wait) (gen.SignalWait, error) {
	result, err := retryWhileUnavailable(ctx, s, func(ctx context.Context, db gen.DB) (_ gen.SignalWait, err error) {
		id, number, namespace := s.run.ID, s.run.LeaseNumber, &s.client.namespace
		var r gen.WaitResult
		switch {
		case w.Signals != nil:
			return gen.AwaitAnySignal(ctx, db, gen.AwaitAnySignalParams{
				TaskID: id, LeaseNumber: number, Name: w.Name, Signals: w.Signals, Timeout: w.Length, Namespace: namespace,
			})
		case w.Kind == gen.StepKindChildWait:
			r, err = gen.AwaitChildren(ctx, db, gen.AwaitChildrenParams{
				TaskID: id, LeaseNumber: number, Name: w.Name, Children: w.Children, Timeout: w.Length, Until: &w.Until, Namespace: namespace,
			})
		case w.Kind == gen.StepKindSleep:
			r, err = gen.Sleep(ctx, db, gen.SleepParams{TaskID: id, LeaseNumber: number, Name: w.Name, Duration: w.Length, Namespace: namespace})
		default:
			r, err = gen.AwaitSignal(ctx, db, gen.AwaitSignalParams{TaskID: id, LeaseNumber: number, Name: w.Name, Timeout: w.Length, Namespace: namespace})
		}
		return gen.SignalWait{State: r.State, Value: r.Value, Delay: r.Delay}, err
	})
	if err == nil {
		err = s.client.codec.decode(&result.Value)
	}
	return result, err
}

// Spawn enqueues child tasks as the named step. If another transaction holds one of their keys, it pauses and retries. It does not wait in
// the database, because the call may be using a connection of the worker's own pool, which other calls need.
func (s stepStore) Spawn(ctx context.Context, name string, items json.RawMessage) ([]gen.Receipt, error) {
	p := gen.SpawnChildrenParams{
		TaskID: s.run.ID, LeaseNumber: s.run.LeaseNumber, Name: name, Items: items, Wait: new(false), Namespace: &s.client.namespace,
	}
	const firstPause, maxPause = 10 * time.Millisecond, time.Second
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		receipts, err := retryWhileUnavailable(ctx, s, func(ctx context.Context, db gen.DB) ([]gen.Receipt, error) { return gen.SpawnChildren(ctx, db, p) })
		if !errors.Is(err, ErrRace) || !sleep(ctx, rand.N(pause)) {
			return receipts, addRemedy(err, s.client.db.Role, "grant_producer")
		}
	}
}

func (s stepStore) Children(ctx context.Context, wait string) ([]gen.ChildTask, error) {
	p := gen.ListChildrenParams{TaskID: s.run.ID, AsOf: &wait, Namespace: &s.client.namespace}
	children, err := retryWhileUnavailable(ctx, s, func(ctx context.Context, db gen.DB) ([]gen.ChildTask, error) { return gen.ListChildren(ctx, db, p) })
	for i := 0; err == nil && i < len(children); i++ {
		err = s.client.codec.decode(&children[i].Result)
	}
	return children, err
}

// retryWhileUnavailable calls f, which must be idempotent, and retries it during an outage, until the run's lease is lost or ctx ends.
// Neither of those cancels a call of f. A call that has timed out gets more time at the next try, so that a slow one ends eventually.
// The server's timeouts do not grow, so the retries also end once every try has exceeded one of those for the length of a lease.
func retryWhileUnavailable[T any](ctx context.Context, s stepStore, f func(context.Context, gen.DB) (T, error)) (T, error) {
	w := s.run.worker
	timeoutsSince := time.Now()
	for failures, limit := 1, w.callTimeout(); ; failures++ {
		limited, cancel := w.db.WithTimeout(context.WithoutCancel(ctx), limit)
		result, err := taskCall(limited, w, func(db gen.DB) (T, error) { return f(limited, db) })
		if limited.Err() != nil {
			limit, timeoutsSince = limit+w.callTimeout(), time.Now()
		} else if server := serverError(err); server == nil || server.Code != codeStatementTimeout && !isTransactionTimeout(err) {
			timeoutsSince = time.Now()
		}
		cancel()
		if !conn.Unavailable(err) || failures > 1 && time.Since(timeoutsSince) > w.config.Lease {
			return result, err
		}
		w.warn("store or load steps", err)
		pausing, cancel := endsAfter(ctx, s.run.lease.valid, 0)
		again := w.db.Backoff(pausing, failures)
		cancel()
		if !again {
			return result, err
		}
	}
}
