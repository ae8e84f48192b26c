package feature_test

import (
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// sibling creates and claims another parent task in the same namespace and under the same lease as p, and returns its ParentEnv.
func sibling(p *ParentEnv) *ParentEnv {
	p.T.Helper()
	s := &StepEnv{Env: p.Env, T: p.T, LeaseID: p.LeaseID}
	s.Claimed.ID = p.Create(p.T, p.Active("sibling"))
	s.Resume()
	return &ParentEnv{StepEnv: s}
}

// await calls await_children with the condition until, and checks that the returned state is want. The condition also serves as the name of
// the wait step.
func await(p *ParentEnv, db gen.DB, until gen.ChildCondition, want gen.StepState) {
	p.T.Helper()
	got, err := gen.AwaitChildren(p.T.Context(), db, gen.AwaitChildrenParams{
		TaskID: p.Claimed.ID, LeaseNumber: p.Claimed.LeaseNumber, Name: string(until), Children: "kids", Timeout: time.Hour, Until: &until,
		Namespace: &p.NS,
	})
	if err != nil || got.State != want {
		p.T.Fatalf("await_children until %s: %s, %v; want %s", until, Show(got), err, want)
	}
}

func startChild(p *ParentEnv, i int) gen.ClaimedTask {
	p.T.Helper()
	return p.Claim(p.T, p.Pool, p.LeaseID, p.Children[i], p.Task(p.T, p.Children[i]).Queue)
}

// succeed claims the child at index i and completes it with the result 10*(i+1).
func succeed(p *ParentEnv, db gen.DB, i int) {
	p.T.Helper()
	child := startChild(p, i)
	Exec(p.T, db, "select pgqueue.complete($2, $3, to_jsonb($4::integer), $1)", p.NS, child.ID.String(), child.LeaseNumber, 10*(i+1))
}

func failChild(p *ParentEnv, i int) {
	p.T.Helper()
	p.Fail(p.T, p.Pool, startChild(p, i), gen.TaskStatusFailed)
}

// wantChildren checks that a summary of list_children's rows equals want. If asOf names a wait step, the children are listed as they were
// when that wait ended. If asOf is empty, they are listed as they are now.
func wantChildren(p *ParentEnv, asOf, want string) {
	p.T.Helper()
	wantStepQuery(p.StepEnv, `select coalesce(string_agg(concat_ws(' ', coalesce(status::text, 'deleted'), result, error,
			case when first then 'first' end, case when result_lost then 'lost' end), ', '), '')
		from pgqueue.list_children(#, nullif('`+asOf+`', ''), namespace => $1)`, want)
}

func wantNoChildRows(p *ParentEnv) {
	p.T.Helper()
	wantStepQuery(p.StepEnv, "select count(*)::text from pgqueue.group_member where namespace = $1::text", "0")
}
