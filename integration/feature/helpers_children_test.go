package integration_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// parentEnv is a fixture for tests of child tasks. It has one running task, the parent. Its spawn method puts each child in a separate
// queue, so that a test can claim the children individually.
type parentEnv struct {
	*stepEnv

	children []uuid.UUID
}

func (e *env) newParentEnv(t *testing.T) *parentEnv {
	t.Helper()
	return &parentEnv{stepEnv: e.newStepEnv(t)}
}

// sibling creates and claims another parent task in the same namespace and under the same lease as p, and returns its parentEnv.
func (p *parentEnv) sibling() *parentEnv {
	p.t.Helper()
	s := &stepEnv{env: p.env, t: p.t, leaseID: p.leaseID}
	s.claimed.ID = p.create(p.t, p.active("sibling"))
	s.resume()
	return &parentEnv{stepEnv: s}
}

// childItems returns a JSON array with one child task per argument, in the queues "a", "b" and so on. Each argument holds extra JSON
// members for its item, such as `"priority": 1`, or is empty.
func childItems(members ...string) string {
	items := make([]string, len(members))
	for i, more := range members {
		items[i] = `{"task_name": "child", "max_attempts": 1, "queue": "` + string(rune('a'+i)) + `"` + strings.TrimSuffix(", "+more, ", ") + "}"
	}
	return "[" + strings.Join(items, ", ") + "]"
}

func (p *parentEnv) trySpawn(db gen.DB, members ...string) ([]gen.Receipt, error) {
	return gen.SpawnChildren(p.t.Context(), db, gen.SpawnChildrenParams{
		TaskID: p.claimed.ID, LeaseNumber: p.claimed.LeaseNumber, Name: "kids", Items: json.RawMessage(childItems(members...)), Namespace: &p.ns,
	})
}

// spawn calls spawn_children and stores the children's IDs in p.children. It returns the dispositions of the receipts, such as "CREATED
// REUSED".
func (p *parentEnv) spawn(db gen.DB, members ...string) string {
	p.t.Helper()
	receipts, err := p.trySpawn(db, members...)
	if err != nil {
		p.t.Fatalf("spawn_children: %v", err)
	}
	var dispositions []string
	p.children = nil
	for _, r := range receipts {
		p.children, dispositions = append(p.children, *r.TaskID), append(dispositions, string(r.Disposition))
	}
	return strings.Join(dispositions, " ")
}

// await calls await_children with the condition until, and checks that the returned state is want. The condition also serves as the name of
// the wait step.
func (p *parentEnv) await(db gen.DB, until gen.ChildCondition, want gen.StepState) {
	p.t.Helper()
	got, err := gen.AwaitChildren(p.t.Context(), db, gen.AwaitChildrenParams{
		TaskID: p.claimed.ID, LeaseNumber: p.claimed.LeaseNumber, Name: string(until), Children: "kids", Timeout: time.Hour, Until: &until,
		Namespace: &p.ns,
	})
	if err != nil || got.State != want {
		p.t.Fatalf("await_children until %s: %s, %v; want %s", until, show(got), err, want)
	}
}

func (p *parentEnv) startChild(i int) gen.ClaimedTask {
	p.t.Helper()
	return p.claim(p.t, p.pool, p.leaseID, p.children[i], p.task(p.t, p.children[i]).Queue)
}

// succeed claims the child at index i and completes it with the result 10*(i+1).
func (p *parentEnv) succeed(db gen.DB, i int) {
	p.t.Helper()
	child := p.startChild(i)
	exec(p.t, db, "select pgqueue.complete($2, $3, to_jsonb($4::integer), $1)", p.ns, child.ID.String(), child.LeaseNumber, 10*(i+1))
}

func (p *parentEnv) failChild(i int) {
	p.t.Helper()
	p.fail(p.t, p.pool, p.startChild(i), gen.TaskStatusFailed)
}

// wantChildren checks that a summary of list_children's rows equals want. If asOf names a wait step, the children are listed as they were
// when that wait ended. If asOf is empty, they are listed as they are now.
func (p *parentEnv) wantChildren(asOf, want string) {
	p.t.Helper()
	p.want(`select coalesce(string_agg(concat_ws(' ', coalesce(status::text, 'deleted'), result, error,
			case when first then 'first' end, case when result_lost then 'lost' end), ', '), '')
		from pgqueue.list_children(#, nullif('`+asOf+`', ''), namespace => $1)`, want)
}

func (p *parentEnv) wantNoChildRows() {
	p.t.Helper()
	p.want("select count(*)::text from pgqueue.group_member where namespace = $1::text", "0")
}
