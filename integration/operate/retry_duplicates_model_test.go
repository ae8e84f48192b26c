package operate_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// ledgerTask is what an application knows about one of its tasks.
type ledgerTask struct {
	id     uuid.UUID
	key    string // empty for a child
	latest bool
	// request is the number of the request whose payload the task has.
	request int
	parent  *ledgerTask
	// generations is how many levels of descendants the task spawns when it next runs.
	generations int
	status      gen.TaskStatus
	leaseNumber int
	pruned      bool
}

func (k *ledgerTask) is(statuses ...gen.TaskStatus) bool {
	return !k.pruned && slices.Contains(statuses, k.status)
}

func (k *ledgerTask) String() string {
	return fmt.Sprintf("{request %d, key %q, %s, pruned %t, parent %v}", k.request, k.key, k.status, k.pruned, k.parent)
}

// outages plays a random history in one namespace, and keeps a ledger of its tasks.
type outages struct {
	*Env

	random *rand.Rand
	lease  uuid.UUID
	tasks  []*ledgerTask
	byID   map[uuid.UUID]*ledgerTask

	requests, revived, skipped int
}

func (o *outages) add(k *ledgerTask) {
	k.status = gen.TaskStatusReady
	o.tasks, o.byID[k.id] = append(o.tasks, k), k
}

// some returns a random share of the tasks with these statuses, in random order.
func (o *outages) some(share float64, statuses ...gen.TaskStatus) []*ledgerTask {
	some := slices.DeleteFunc(slices.Clone(o.tasks), func(k *ledgerTask) bool { return !k.is(statuses...) || o.random.Float64() >= share })
	o.random.Shuffle(len(some), func(i, j int) { some[i], some[j] = some[j], some[i] })
	return some
}

// request enqueues about half of the keys.
func (o *outages) request(t *testing.T) {
	t.Helper()
	for _, k := range []ledgerTask{{key: "plain"}, {key: "latest", latest: true}, {key: "parent", generations: 2}} {
		if o.random.IntN(2) == 0 {
			continue
		}
		o.requests++
		var disposition string
		NoError(t, o.Pool.QueryRow(t.Context(), `select task_id, disposition::text from pgqueue.enqueue('send', to_jsonb($2::integer),
			active_key => $3::text, on_duplicate => case when $4::boolean then 'LATEST' end, max_attempts => 1, backoff => '1 ms',
			namespace => $1::text)`,
			o.NS, o.requests, k.key, k.latest).Scan(&k.id, &disposition))
		if disposition == "CREATED" {
			o.add(&k)
		}
		if disposition != "REUSED" {
			o.byID[k.id].request = o.requests
		}
	}
}

// work starts the due tasks, and ends most of the running ones, usually with a failure.
func (o *outages) work(t *testing.T) {
	t.Helper()
	for _, c := range o.ClaimMany(t, o.Pool, o.lease, 100) {
		o.byID[c.ID].status, o.byID[c.ID].leaseNumber = gen.TaskStatusRunning, c.LeaseNumber
	}
	for _, k := range o.some(0.8, gen.TaskStatusRunning) {
		if k.generations > 0 {
			id := Value[uuid.UUID](t, o.Pool, `select task_id from pgqueue.spawn_children($1, $2, 'parts',
				'[{"task_name": "part", "max_attempts": 1}]', namespace => $3)`, k.id, k.leaseNumber, o.NS)
			o.add(&ledgerTask{id: id, parent: k, generations: k.generations - 1})
			k.generations = 0
		}
		outcome := "pgqueue.fail($1, $2, 'refused', namespace => $3)"
		if o.random.IntN(4) == 0 {
			outcome = "pgqueue.complete($1, $2, namespace => $3)"
		}
		Exec(t, o.Pool, "select "+outcome, k.id, k.leaseNumber, o.NS)
		k.status = o.Task(t, k.id).Status
	}
}

// prune deletes the successful tasks, whose retention is the shortest.
func (o *outages) prune(t *testing.T) {
	t.Helper()
	Exec(t, o.Pool, "select pgqueue.prune(retention => '0', namespace => $1)", o.NS)
	kept := Value[[]uuid.UUID](t, o.Pool, "select array_agg(id) from pgqueue.task_view where namespace = $1", o.NS)
	for _, k := range o.tasks {
		k.pruned = !slices.Contains(kept, k.id)
	}
}

// interfere discards a waiting task, or retries a failed one without skipping, as an operator does to see whether a service is back.
func (o *outages) interfere(t *testing.T) {
	t.Helper()
	switch some := o.some(1, gen.TaskStatusReady, gen.TaskStatusFailed); {
	case len(some) == 0:
	case some[0].is(gen.TaskStatusReady):
		o.Discard(t, o.Pool, some[0].id)
		some[0].status = gen.TaskStatusDiscarded
	default:
		o.Retry(t, o.Pool, some[0].id)
		some[0].status = gen.TaskStatusReady
	}
}

// isDuplicate applies Q56 to the ledger.
func (o *outages) isDuplicate(k *ledgerTask, selected []*ledgerTask) bool {
	if k.parent != nil {
		return k.parent.is(gen.TaskStatusFailed, gen.TaskStatusDiscarded) && o.isDuplicate(k.parent, selected)
	}
	return slices.ContainsFunc(o.tasks, func(other *ledgerTask) bool {
		newer := other.request > k.request
		switch {
		case other.key != k.key:
			return false
		case other.is(gen.TaskStatusReady, gen.TaskStatusRunning):
			return newer || !k.latest
		default:
			return newer && (other.is(gen.TaskStatusSuccessful, gen.TaskStatusFailed) || slices.Contains(selected, other))
		}
	})
}

// retry skips the duplicates of one page, and compares each decision with the ledger.
func (o *outages) retry(t *testing.T, page []*ledgerTask) {
	t.Helper()
	var ids []uuid.UUID
	duplicate := map[*ledgerTask]bool{}
	for _, k := range page {
		ids, duplicate[k] = append(ids, k.id), o.isDuplicate(k, page)
	}
	record := func(k *ledgerTask, revived bool) {
		if revived == duplicate[k] {
			t.Errorf("revived is %t for %v\nselected: %v\nledger: %v", revived, k, page, o.tasks)
		}
		if revived {
			k.status = gen.TaskStatusReady
			o.revived++
		} else {
			o.skipped++
		}
	}
	if o.random.IntN(4) > 0 {
		revived := Value[[]uuid.UUID](t, o.Pool, `select array_agg((pgqueue.retry(id, $2)).task_id)
			from pgqueue.list_retryable($1::uuid[], $2::text, skip_duplicates => true) id`, uuid.UUIDs(ids).Strings(), o.NS)
		for _, k := range page {
			record(k, slices.Contains(revived, k.id))
		}
		return
	}
	plan, err := bulk.Prepare(t.Context(), o.Client(t), skipDuplicates(), ids)
	NoError(t, err)
	totals, err := plan.Apply(t.Context(), bulk.Options{OnResult: func(r bulk.Result) error {
		k := o.byID[r.ID]
		duplicate[k] = duplicate[k] || o.isDuplicate(k, nil) // it is checked again just before its retry
		record(k, r.Outcome == bulk.Changed)
		return r.Err
	}})
	if NoError(t, err); totals.Tried() != len(page) {
		t.Errorf("%d results for %d tasks", totals.Tried(), len(page))
	}
}

// step makes one random move. A retry selects some of the unsuccessful tasks, as a search for one cause does, and takes them in any order
// and page size. The application and the workers may continue between its pages.
func (o *outages) step(t *testing.T, clock Clock) {
	t.Helper()
	clock.Forward(t, time.Second)
	switch n := o.random.IntN(20); {
	case n < 10:
		o.request(t)
		o.work(t)
	case n < 12:
		o.request(t)
	case n < 14:
		o.ArchiveAll(t)
	case n < 15:
		o.prune(t)
	case n < 17:
		o.interfere(t)
	default:
		selected := slices.Concat(o.some(0.6, gen.TaskStatusFailed), o.some(0.2, gen.TaskStatusDiscarded))
		for page := range slices.Chunk(selected, []int{1, 3, 100}[o.random.IntN(3)]) {
			if o.retry(t, page); o.random.IntN(4) == 0 {
				clock.Forward(t, time.Second)
				o.request(t)
				o.work(t)
			}
		}
	}
}

// In random outages, a retry that skips duplicates revives exactly the tasks that the application's own ledger says it should.
func TestQ56_Model(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := NewClockEnv(t)
	var revived, skipped int
	for history := range slow.Size(4, 40) {
		t.Run(strconv.Itoa(history), func(t *testing.T) {
			o := &outages{Env: e.NewNamespace(), random: slow.Rand(t, history), byID: map[uuid.UUID]*ledgerTask{}}
			o.lease = o.Lease(t, time.Hour)
			for step := 0; step < 40 && !t.Failed(); step++ {
				o.step(t, clock)
			}
			revived, skipped = revived+o.revived, skipped+o.skipped
		})
	}
	if t.Logf("%d tasks were revived, and %d skipped", revived, skipped); revived == 0 || skipped == 0 {
		t.Error("the histories do not test the rule")
	}
	CheckInvariants(t, e.Pool)
}
