package enqueue_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// isolationEnv runs one isolationCell. The enqueue under test uses the connection ours, at the cell's isolation level. Concurrent
// transactions use the connection other, at READ COMMITTED.
type isolationEnv struct {
	*Env
	t       *testing.T
	clock   Clock
	request Request
	ours    *pgx.Conn
	other   *pgx.Conn
	holder  uuid.UUID // the task that a REUSED receipt must refer to
}

// situation describes how to put a key into the state that an isolationCell names.
type situation struct {
	before func(s *isolationEnv) // runs and commits before the enqueuing transaction takes its snapshot
	after  func(s *isolationEnv) // runs after the snapshot is taken, but before the enqueue
	ends   string                // "commit" or "rollback", run on s.other once the enqueue blocks; "" if it must not block
}

func (s *isolationEnv) createHolder() { s.holder = s.Create(s.t, s.request) }

func (s *isolationEnv) settleHolder() { s.Settle(s.t, s.holder, gen.TaskStatusFailed) }

func (s *isolationEnv) settleHolderLeavingKey() { s.LeaveStale(s.t, s.settleHolder) }

func (s *isolationEnv) retryHolder() { s.Retry(s.t, s.Pool, s.holder) }

func (s *isolationEnv) deleteHolder() {
	Exec(s.t, s.Pool, "delete from pgqueue.task where id = $1::uuid", s.holder.String())
}

// createHeir makes s.holder a pending task that has inherited the key, while the key's row still names a finished task.
func (s *isolationEnv) createHeir() {
	finishedHolder(s)
	newer := s.Create(s.t, s.request)
	s.retryHolder()
	s.LeaveStale(s.t, func() { s.Discard(s.t, s.Pool, newer) })
}

func (s *isolationEnv) createExpiredHolder() {
	request := s.request
	request.ExpiresAfter = new(time.Minute)
	s.holder = s.Create(s.t, request)
	s.clock.Forward(s.t, time.Hour)
}

func (s *isolationEnv) releaseStale() {
	if released := Value[int](s.t, s.Pool, "select pgqueue.release_stale(namespace => $1::text)", s.NS); released != 1 {
		s.t.Fatalf("released %d keys", released)
	}
}

func (s *isolationEnv) claimHolder(db gen.DB) gen.ClaimedTask {
	return s.Claim(s.t, db, s.Lease(s.t, time.Hour), s.holder)
}

func (s *isolationEnv) cancelHolder() { s.Cancel(s.t, s.holder) }

func (s *isolationEnv) forceCancelHolder() {
	Exec(s.t, s.Pool, "select pgqueue.cancel($1::uuid, $2::text, force => true)", s.holder.String(), s.NS)
}

func (s *isolationEnv) otherEnqueues() {
	Exec(s.t, s.other, "begin")
	s.holder = WantCreated(s.t, Enqueue(s.t, s.other, s.request))
}

func (s *isolationEnv) pruneAll() {
	if pruned := s.Prune(s.t, s.Pool); pruned.Tasks == 0 {
		s.t.Fatalf("pruned %s", Show(pruned))
	}
}

func steps(all ...func(s *isolationEnv)) func(s *isolationEnv) {
	return func(s *isolationEnv) {
		for _, step := range all {
			step(s)
		}
	}
}

// Both of these leave a finished holder. Its outcome deletes the key's row, as usual, or else finds it locked and leaves it stale.
var (
	finishedHolder = steps((*isolationEnv).createHolder, (*isolationEnv).settleHolder)
	staleKey       = steps((*isolationEnv).createHolder, (*isolationEnv).settleHolderLeavingKey)
)

var (
	runningHolder   = steps((*isolationEnv).createHolder, func(s *isolationEnv) { s.claimHolder(s.Pool) })
	cancelledHolder = steps(runningHolder, (*isolationEnv).cancelHolder)
)

// situations sets up the states of an active key. Variants of one state are named state/variant.
var situations = map[string]situation{
	"none":                   {},
	"uncommitted":            {after: (*isolationEnv).otherEnqueues, ends: "commit"},
	"rolled back":            {after: (*isolationEnv).otherEnqueues, ends: "rollback"},
	"pending unchanged":      {before: (*isolationEnv).createHolder},
	"pending unchanged/heir": {before: (*isolationEnv).createHeir},
	"pending being written/claimed": {before: (*isolationEnv).createHolder, after: func(s *isolationEnv) {
		Exec(s.t, s.other, "begin")
		s.claimHolder(s.other)
	}},
	"pending being written/completed": {
		before: runningHolder,
		after: func(s *isolationEnv) {
			Exec(s.t, s.other, "begin")
			Exec(s.t, s.other, "select pgqueue.complete(id, lease_number, namespace => namespace) from pgqueue.task where id = $1::uuid", s.holder.String())
		},
	},
	"pending being written/deleted": {before: (*isolationEnv).createHolder, after: func(s *isolationEnv) {
		Exec(s.t, s.other, "begin")
		Exec(s.t, s.other, "delete from pgqueue.task where id = $1::uuid", s.holder.String())
	}},
	"pending being written/cancelled": {before: runningHolder, after: func(s *isolationEnv) {
		Exec(s.t, s.other, "begin")
		Exec(s.t, s.other, "select pgqueue.cancel($1::uuid, $2::text)", s.holder.String(), s.NS)
	}},

	"cancelled before": {before: cancelledHolder},
	"cancelled before/its follower discarded": {before: steps(cancelledHolder, func(s *isolationEnv) {
		s.Discard(s.t, s.Pool, s.Create(s.t, s.request))
	})},
	"cancelled after":                 {before: runningHolder, after: (*isolationEnv).cancelHolder},
	"cancelled, moved on":             {before: cancelledHolder, after: (*isolationEnv).createHolder},
	"cancelled, moved on/uncommitted": {before: cancelledHolder, after: (*isolationEnv).otherEnqueues, ends: "commit"},
	"rolled back/cancelled":           {before: cancelledHolder, after: (*isolationEnv).otherEnqueues, ends: "rollback"},
	"settled after/cancelled":         {before: cancelledHolder, after: (*isolationEnv).forceCancelHolder},

	"pending changed":      {before: (*isolationEnv).createHolder, after: func(s *isolationEnv) { s.claimHolder(s.Pool) }},
	"settled before":       {before: finishedHolder},
	"settled before/stale": {before: staleKey},
	"settled before/successful": {before: steps((*isolationEnv).createHolder, func(s *isolationEnv) {
		s.Settle(s.t, s.holder, gen.TaskStatusSuccessful)
	})},
	"settled after":       {before: (*isolationEnv).createHolder, after: (*isolationEnv).settleHolder},
	"settled after/stale": {before: (*isolationEnv).createHolder, after: (*isolationEnv).settleHolderLeavingKey},
	"settled after/successful": {before: (*isolationEnv).createHolder, after: func(s *isolationEnv) {
		s.Settle(s.t, s.holder, gen.TaskStatusSuccessful)
	}},
	"settled after/and pruned":       {before: (*isolationEnv).createHolder, after: steps((*isolationEnv).settleHolder, (*isolationEnv).pruneAll)},
	"settled after/stale and pruned": {before: (*isolationEnv).createHolder, after: steps((*isolationEnv).settleHolderLeavingKey, (*isolationEnv).pruneAll)},
	"settled after/heir":             {before: (*isolationEnv).createHeir, after: steps((*isolationEnv).settleHolder, (*isolationEnv).releaseStale)},
	"settled after/expired":          {before: (*isolationEnv).createExpiredHolder, after: func(s *isolationEnv) { s.Discard(s.t, s.Pool, s.holder) }},
	"retried after":                  {before: finishedHolder, after: (*isolationEnv).retryHolder},
	"pruned before":                  {before: steps(finishedHolder, (*isolationEnv).pruneAll)},
	"pruned before/stale":            {before: steps(staleKey, (*isolationEnv).pruneAll)},
	"pruned before/its key left":     {before: steps((*isolationEnv).createHolder, (*isolationEnv).deleteHolder)},
	"pruned after":                   {before: finishedHolder, after: (*isolationEnv).pruneAll},
	"key taken after":                {after: (*isolationEnv).createHolder},
	"moved on":                       {before: finishedHolder, after: (*isolationEnv).createHolder},

	"stale, retried after": {before: staleKey, after: (*isolationEnv).retryHolder},
	"stale, retried after/by hand": {before: staleKey, after: func(s *isolationEnv) {
		Exec(s.t, s.Pool, `update pgqueue.task set status = 'READY', claimable = true, finished_at = null,
			max_attempts = attempt + 1 where id = $1::uuid`, s.holder.String())
	}},
	"stale, pruned after":              {before: staleKey, after: (*isolationEnv).pruneAll},
	"stale, pruned after/its key left": {before: staleKey, after: (*isolationEnv).deleteHolder},
	"stale, moved on":                  {before: staleKey, after: (*isolationEnv).createHolder},
	"stale, released after":            {before: staleKey, after: (*isolationEnv).releaseStale},
}

// I1, I2, I3, I5, I6, B3, Case02, Case03: an enqueue has the expected result in every cell of isolationTable. Each cell is tested with
// enqueue_unique, which raises errors, and with try_enqueue_unique and a batch, which return them.
func TestIsolation(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it calls functions in a query over the tables")
	t.Parallel()
	e, clock := NewClockEnv(t, pgtest.Private())
	for state := range situations {
		if !slices.ContainsFunc(isolationStates, func(s struct{ state, meaning string }) bool { return s.state == stateOf(state) }) {
			t.Errorf("the state %s is not explained", state)
		}
	}
	runIsolation(t, e, clock, isolationTable, situations, func(e *Env) Request { return e.Active("k") })
}

func runIsolation(t *testing.T, e *Env, clock Clock, table []isolationCell, all map[string]situation, make func(e *Env) Request) {
	ours := map[string]*pgx.Conn{}
	for _, level := range Levels {
		ours[level] = e.Session(t, level)
	}
	other := e.Session(t, ReadCommitted)
	for _, cell := range table {
		found := false
		for name, situation := range all {
			if stateOf(name) != cell.state {
				continue
			}
			found = true
			t.Run(cell.level+"/"+name, func(t *testing.T) {
				for _, form := range []string{"enqueue_unique", "try_enqueue_unique", "enqueue_many"} {
					s := &isolationEnv{Env: e.NewNamespace(), t: t, clock: clock, ours: ours[cell.level], other: other}
					s.request = make(s.Env)
					s.play(cell, situation, form)
				}
			})
		}
		if !found {
			t.Errorf("%s: no situation", cell.state)
		}
	}
	CheckInvariants(t, e.Pool)
}

// play runs one cell with the enqueue function that form names. It checks the result and the rows that the call leaves in the database.
func (s *isolationEnv) play(cell isolationCell, situation situation, form string) {
	t := s.t
	t.Helper()
	if situation.before != nil {
		situation.before(s)
	}
	Exec(t, s.ours, "begin")
	if level := Value[string](t, s.ours, "show transaction_isolation"); level != cell.level {
		t.Fatalf("the level is %s", level)
	}
	Value[int](t, s.ours, "select count(*) from pgqueue.task") // takes the snapshot
	if situation.after != nil {
		situation.after(s)
	}
	tasks := s.Tasks(t)

	got := s.call(situation, form)
	switch {
	case situation.ends == "commit":
		tasks++
	case situation.ends == "" && s.other.PgConn().TxStatus() == 'T':
		Exec(t, s.other, "rollback")
	}
	switch cell.result {
	case "CREATED":
		if got.Err != nil {
			t.Fatalf("%s: %v", form, got.Err)
		}
		WantCreated(t, got.Receipt)
		tasks++
	case "REUSED":
		if got.Err != nil {
			t.Fatalf("%s: %v", form, got.Err)
		}
		WantReused(t, got.Receipt, s.holder, s.match())
	case "race":
		s.checkRace(cell, form, got)
	}
	if form == "enqueue_unique" && cell.result == "race" {
		Exec(t, s.ours, "rollback")
	} else {
		// I5: the transaction is usable, and commits.
		Exec(t, s.ours, "create temporary table usable on commit drop as select 1")
		Exec(t, s.ours, "commit")
	}
	if n := s.Tasks(t); n != tasks {
		t.Errorf("%s: %d tasks, want %d", form, n, tasks)
	}
	s.CheckNamespace(t)

	// Repeat the request in a new transaction, which must succeed. Unless the first call got the race error, both must return the same
	// task.
	if again := s.Enqueue(t, s.request); cell.result != "race" {
		WantReused(t, again, *got.Receipt.TaskID, s.match())
	}
	s.CheckNamespace(t)
}

func (s *isolationEnv) match() gen.DuplicateMatch {
	if s.request.WindowKey != nil {
		return gen.DuplicateMatchWindow
	}
	return gen.DuplicateMatchActive
}

// call enqueues s.request with the SQL function that form names. If situation.ends is set, call waits until the enqueue blocks, and then
// runs that statement on s.other.
func (s *isolationEnv) call(situation situation, form string) EnqueueResult {
	s.t.Helper()
	done := make(chan EnqueueResult, 1)
	go func() {
		var a EnqueueResult
		switch form {
		case "enqueue_unique":
			a.Receipt, a.Err = gen.EnqueueUnique(s.t.Context(), s.ours, s.request)
		case "try_enqueue_unique":
			a.Receipt, a.Err = gen.TryEnqueueUnique(s.t.Context(), s.ours, gen.TryEnqueueUniqueParams(s.request))
		default:
			batch := s.Batch([]BatchItem{{Request: s.request, Unique: true}})
			batch.ContinueOnConflict = new(true)
			var receipts []gen.Receipt
			if receipts, a.Err = gen.EnqueueMany(s.t.Context(), s.ours, batch); a.Err == nil {
				a.Receipt = receipts[0]
			}
		}
		done <- a
	}()
	if situation.ends != "" {
		waitBlocked(s.t, s.Pool, s.ours)
		Exec(s.t, s.other, situation.ends)
	}
	return Wait(s.t, done)
}

// causes maps each cause of a race to the text of its message (I3).
var causes = map[string]string{
	"key_taken":      "the key was taken by another transaction after this transaction's snapshot",
	"holder_changed": "the task that holds the key was changed by another transaction after this transaction's snapshot",
	"window_changed": "the window key was written by another transaction after this transaction's snapshot",
}

func (s *isolationEnv) checkRace(cell isolationCell, form string, got EnqueueResult) {
	s.t.Helper()
	if form == "enqueue_unique" {
		failed := WantRace(s.t, got.Err, cell.cause)
		if !strings.Contains(failed.Message, causes[cell.cause]) {
			s.t.Errorf("the message is %s", failed.Message)
		}
		return
	}
	if got.Err != nil {
		s.t.Fatalf("%s: %v", form, got.Err)
	}
	WantRejection(s.t, got.Receipt, "40001")
	if cause := Member(s.t, got.Receipt.ErrorDetail, "cause"); cause != cell.cause {
		s.t.Fatalf("the cause of %s is %s, want %s", Show(got.Receipt), cause, cell.cause)
	}
}

// I5: at SERIALIZABLE, transactions can conflict although their keys differ. The message must not claim that another one wrote the key.
func TestI5_UnrelatedKeysAtSerializable(t *testing.T) {
	NotOnCitus(t, "a node may report the conflict only at the commit")
	t.Parallel()
	e := NewEnv(t)
	for _, call := range []string{
		"select pgqueue.enqueue('single', active_key => $1, namespace => $2)",
		"select pgqueue.enqueue('window', window_key => $1, window_length => '1 hour', namespace => $2)",
		"select pgqueue.enqueue_many(jsonb_build_array(jsonb_build_object('task_name', 'batch', 'active_key', $1::text)), namespace => $2)",
	} {
		ours, other := e.OpenTransaction(t, Serializable), e.OpenTransaction(t, Serializable)
		for key, conn := range map[string]gen.DB{"a": ours, "b": other} {
			// Whether the keys share an index page depends on earlier tests, so read all tasks to be sure of a conflict.
			Exec(t, conn, "select count(*) from pgqueue.task_view")
			Exec(t, conn, call, key, e.NS)
		}
		Exec(t, other, "commit")
		failed := WantError(t, ErrorOf(ours.Exec(t.Context(), call, "c", e.NS)), "40001")
		if strings.Contains(failed.Message, "by another transaction") {
			t.Errorf("%s: %s", call, failed.Message)
		}
		Exec(t, ours, "rollback")
	}
}
