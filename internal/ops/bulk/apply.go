package bulk

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// interruptGrace is how long database calls in flight may continue after the context of Apply has ended, for example on Ctrl-C. They are
// not canceled immediately, because a canceled call may still commit, and its tasks would be missing from the totals.
const interruptGrace = 10 * time.Second

// Options control [Plan.Apply].
type Options struct {
	// Selection describes, for the audit log, the filter that selected the tasks. It is empty if the operator gave task IDs instead.
	Selection string
	// Filter, if set, is that filter. The transaction that would change a task skips it if it has ceased to match.
	Filter *pgqueue.TaskFilter
	// Concurrency limits the concurrent database calls. If it is 0 or 1, the tasks are processed one call at a time, in order.
	Concurrency int
	// OnResult, if set, is called once for each task, and never concurrently. An error stops the action.
	OnResult func(Result) error
	// InputOrder reports the results in the order of the plan's IDs. If the action has to choose another order, that happens at the end.
	InputOrder bool
	// Seen, if set, has the payloads that the operator has confirmed. A task that has another by now is rejected.
	Seen Seen
}

// Apply performs the action. It continues after a task is skipped or rejected, and stops at any other error or when ctx ends. The totals
// then count the tasks that it has processed.
func (p *Plan) Apply(ctx context.Context, o Options) (Totals, error) {
	if o.InputOrder && p.action.effect != keepsWaits {
		return p.applyInInputOrder(ctx, o)
	}
	if err := p.action.Check(ctx, p.client); err != nil {
		return Totals{}, err
	}
	calls, cancel := context.WithCancel(pgqueue.WithBulkAction(context.WithoutCancel(ctx), p.auditedSelection(o.Selection)))
	defer cancel()
	if o.Filter != nil {
		calls = pgqueue.WithRequiredMatch(calls, *o.Filter)
	}
	defer context.AfterFunc(ctx, func() { time.AfterFunc(interruptGrace, cancel) })()
	if p.ordered {
		o.Concurrency = 1
	}
	p.seen = o.Seen
	r := &run{plan: p, options: o}
	rest := r.changeUnrelated(ctx, calls)
	if r.err != nil || len(rest) == 0 {
		return r.totals, r.err
	}
	if err := p.recheckDuplicates(ctx, rest); err != nil {
		return r.totals, err
	}
	if err := p.schedule(ctx, rest); err != nil {
		return r.totals, err
	}
	r.changeWaiting(ctx, calls)
	for i, round := range p.rounds {
		for _, cycle := range p.cycles[i] {
			r.cycle(ctx, calls, cycle)
		}
		// Tasks that were skipped because another transaction had locked them get a second try at the end of the round. The lock usually
		// belongs to a claim, and is gone by then.
		locked := r.pass(ctx, calls, round, true)
		r.pass(ctx, calls, locked, false)
	}
	r.reportPostponed()
	return r.totals, r.err
}

// run is the state of one Apply.
type run struct {
	plan    *Plan
	options Options
	// changingWaiting is true during changeWaiting.
	changingWaiting bool

	mu     sync.Mutex
	totals Totals
	err    error // the first error, after which no further call starts
}

// pass applies the action to ids, chunk by chunk, and reports each result. It stops early after an error or when ctx ends. The parameter
// calls is the context for the database calls, and outlasts ctx by interruptGrace. With deferLocked, pass returns the tasks that were
// skipped because another transaction had locked them, instead of reporting them.
func (r *run) pass(ctx, calls context.Context, ids []pgqueue.TaskID, deferLocked bool) (locked []pgqueue.TaskID) {
	slots := make(chan struct{}, max(r.options.Concurrency, 1))
	var running sync.WaitGroup
	for chunk := range slices.Chunk(ids, r.plan.chunkSize) {
		slots <- struct{}{}
		if r.stopped(ctx) {
			break
		}
		running.Go(func() {
			defer func() { <-slots }()
			if r.spare(chunk[0]) {
				return
			}
			results, err := r.plan.doSeen(calls, chunk)
			r.mu.Lock()
			defer r.mu.Unlock()
			for _, result := range results {
				if result.locked && deferLocked {
					locked = append(locked, result.ID)
				} else if !result.postponed {
					r.report(result)
				}
			}
			r.err = cmp.Or(r.err, err)
		})
	}
	running.Wait()
	return locked
}

func (r *run) stopped(ctx context.Context) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err = cmp.Or(r.err, ctx.Err())
	return r.err != nil
}

// report adds a result to the totals and passes it to OnResult. The caller must hold r.mu while calls are in flight.
func (r *run) report(result Result) {
	r.totals.Add(result)
	if result.Outcome == Rejected && r.plan.ending != nil {
		r.plan.ending.Failed(result.ID)
	} else if result.Outcome == Rejected && r.changingWaiting {
		r.plan.reviving.Failed(result.ID)
	}
	if r.options.OnResult != nil {
		r.err = cmp.Or(r.err, r.options.OnResult(result))
	}
}

// each sets p.do to a function that processes one task at a time by calling the argument do, unless the task is skipped as a duplicate. If
// the database rejects a task, the rejection is reported in that task's Result. Any other error stops the action.
func (p *Plan) each(do func(context.Context, pgqueue.TaskID) (Result, error)) {
	p.do = func(ctx context.Context, ids []pgqueue.TaskID) ([]Result, error) {
		reason, err := p.skipReasonNow(ctx, ids[0])
		result := Result{Outcome: Skipped, Reason: reason}
		if reason == "" && err == nil {
			result, err = do(ctx, ids[0])
		}
		switch {
		case err == nil:
			result.ID = ids[0]
			return []Result{result}, nil
		case IsRejection(err) && unmatched(err) == nil:
			return []Result{rejectedResult(ids[0], err)}, nil
		}
		return nil, err
	}
}

// inChunks configures the plan to pass up to size tasks at a time to the function do, oldest first. The calls run one after another, so
// that the action uses only one of the database server's cores and leaves the others for the workers' queries.
func (p *Plan) inChunks(size int, do func(context.Context, []pgqueue.TaskID) ([]Result, error)) {
	p.rounds, p.chunkSize, p.ordered, p.do = [][]pgqueue.TaskID{oldestFirst(p.ids)}, size, true, do
}
