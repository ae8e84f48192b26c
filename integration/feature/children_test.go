package feature_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const (
	sharedKey    = `"active_key": "shared"`
	sharedLatest = sharedKey + `, "on_duplicate": "LATEST"`
	sharedWindow = `"window_key": "shared", "window_length": "1 day"`
)

// runParents runs each case with a new parent, in one database.
func runParents(t *testing.T, cases map[string]func(*ParentEnv, Clock)) {
	slow.Test(t)
	t.Parallel()
	e, clock := NewClockEnv(t)
	clock.Run(t)
	for name, run := range cases {
		t.Run(name, func(t *testing.T) {
			p := e.NewParentEnv(t)
			run(p, clock)
			sweepSteps(p.StepEnv)
			p.CheckNamespace(t)
		})
	}
}

func TestE12_E16_ChildrenInSQL(t *testing.T) {
	slow.Test(t)
	runParents(t, map[string]func(*ParentEnv, Clock){
		"E12 once":                     spawnsOnce,
		"E12 concurrent calls":         spawnsOnceConcurrently,
		"E12 bad arguments":            rejectsBadChildren,
		"E12 privileges":               spawningNeedsBothGrants,
		"E13 all":                      waitsForAllChildren,
		"E13 none":                     waitsForNoChildren,
		"E13 concurrent outcomes":      lastChildrenEndConcurrently,
		"E14 first":                    keepsTheFirstChild,
		"E14 timeout":                  keepsTheTimeout,
		"E14 reopened":                 restartsTheTimeoutOfAReopenedWait,
		"E15 shared":                   sharesAChild,
		"E15 finished":                 adoptsAFinishedChild,
		"E15 superseded":               followsASupersededChild,
		"E15 own group":                separatesChildrenFromMembers,
		"E16 retention":                keepsOutcomesWithoutRetention,
		"E16 pruning after start over": prunesFormerChildren,
		"E16 deleted by hand":          noticesADeletedChild,
		"E16 cancel and retry":         survivesCancelAndRetry,
		"E16 start over":               spawnsAgainAfterStartOver,
		"E16 deleted beside outcome":   deletesChildRowsBesideAnOutcome,
	})
}

func spawnsOnce(p *ParentEnv, _ Clock) {
	session := p.Session(p.T, ReadCommitted)
	Exec(p.T, session, "begin")
	p.Spawn(session, "", "")
	Exec(p.T, session, "rollback")
	p.WantSteps("")

	if got := p.Spawn(p.Pool, "", sharedKey, sharedKey); got != "CREATED CREATED REUSED" {
		p.T.Error(got)
	}
	first, stale := p.Children, *p.StepEnv
	p.Must(p.Pool, "select pgqueue.fail(@, 'boom', retry_after => '0', namespace => $1)")
	p.Resume()
	if got := p.Spawn(p.Pool, ""); got != "REUSED REUSED REUSED" || !slices.Equal(p.Children, first) || p.Tasks(p.T) != 3 {
		p.T.Errorf("the second call returns %s %s, the first %s", got, p.Children, first)
	}
	for _, call := range []string{
		`spawn_children(@, 'new', '[{"task_name": "child"}]'`, "spawn_children(@, 'kids', '[]'", "await_children(@, 'w', 'kids', '0'",
		"await_children(@, 'w', 'unknown', '0'",
	} {
		WantError(p.T, stale.SQL(p.Pool, "select pgqueue."+call+", namespace => $1)"), "PQ011")
	}
	succeed(p, p.Pool, 1)
	wantChildren(p, "", "READY, SUCCESSFUL 20, SUCCESSFUL 20")
}

func spawnsOnceConcurrently(p *ParentEnv, _ Clock) {
	first, second := p.Session(p.T, ReadCommitted), p.Session(p.T, ReadCommitted)
	Exec(p.T, first, "begin")
	p.Spawn(first, "")
	done := make(chan error, 1)
	go func() {
		_, err := p.TrySpawn(second, "")
		done <- err
	}()
	pgtest.WaitBlocked(p.T, p.Pool, second.PgConn().PID())
	Exec(p.T, first, "commit")
	if err := Wait(p.T, done); err != nil || p.Tasks(p.T) != 2 {
		p.T.Errorf("%d tasks, %v", p.Tasks(p.T), err)
	}
}

func rejectsBadChildren(p *ParentEnv, _ Clock) {
	p.Must(p.Pool, "select pgqueue.save_step(@, 'step', namespace => $1), pgqueue.spawn_children(@, 'none', '[]', namespace => $1)")
	p.Must(p.Pool, "select pgqueue.await_children(@, 'wait', 'none', '0', namespace => $1)")
	for _, call := range []string{
		"spawn_children(@, 'a', null", "spawn_children(@, 'a', '{}'", "spawn_children(@, '', '[]'", "spawn_children(@, 'step', '[]'",
		"spawn_children(@, 'a', '" + ChildItems("", `"after": [1]`) + "'", "spawn_children(@, 'a', '" + ChildItems("", `"priority": 101`) + "'",
		`spawn_children(@, 'a', '[{"task_name": "send", "active_key": "k"}]'`,
		`spawn_children(@, 'a', to_jsonb(array_fill('{"task_name": "child"}'::jsonb, '{10001}'))`,
		"await_children(@, 'a', 'step', '0'", "await_children(@, 'a', null, '0'", "await_children(@, 'a', 'none', '-1 second'",
		"await_children(@, 'none', 'none', '0'", "await_children(@, 'wait', 'none', '0', 'FIRST'", "save_step(@, 'none'", "sleep(@, 'wait', '0'",
		"list_children('" + p.Claimed.ID.String() + "', 'none'",
	} {
		WantError(p.T, p.SQL(p.Pool, "select pgqueue."+call+", namespace => $1)"), "22023")
	}
	wantStepQuery(p.StepEnv, "select string_agg(name, ' ') from pgqueue.list_steps(#, $1)", "step none wait")
	if n := p.Tasks(p.T); n != 1 {
		p.T.Errorf("%d tasks", n)
	}
}

func spawningNeedsBothGrants(p *ParentEnv, _ Clock) {
	worker, producer := p.Role(p.T, "worker"), p.Role(p.T, "producer")
	p.Grant(p.T, gen.RoleKindWorker, worker)
	p.Grant(p.T, gen.RoleKindProducer, producer)
	denied := func(role string) {
		p.T.Helper()
		_, err := p.TrySpawn(p.As(p.T, role), "")
		WantError(p.T, err, "42501")
	}
	denied(worker)
	denied(producer)
	p.Grant(p.T, gen.RoleKindProducer, worker, "elsewhere")
	denied(worker)
	p.Grant(p.T, gen.RoleKindProducer, worker, p.NS)
	p.Spawn(p.As(p.T, worker), "")

	other := p.NewStepEnv(p.T)
	p.Grant(p.T, gen.RoleKindReader, producer, other.NS)
	if got, err := gen.ListNamespaces(p.T.Context(), p.As(p.T, producer)); err != nil || !slices.Equal(got, []string{other.NS}) {
		p.T.Errorf("a reader of %s lists the namespaces %q, %v", other.NS, got, err)
	}
}

func waitsForAllChildren(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool, "", "", "")
	await(p, p.Pool, "ALL", "WAITING")
	p.Suspend(p.Pool)
	wantStepQuery(p.StepEnv, "select waits_for::text from pgqueue.explain_task(#, $1)", `{"children ALL"}`)
	wantStepQuery(p.StepEnv, "select waits_for from pgqueue.run_now(array[#]::uuid[], namespace => $1)", "children ALL")
	succeed(p, p.Pool, 2)
	failChild(p, 0)
	sweepSteps(p.StepEnv)
	wantNotDue(p.StepEnv)
	p.Discard(p.T, p.Pool, p.Children[1])
	p.Resume() // claims the parent, which must be due even though no maintenance has run since the discard
	await(p, p.Pool, "ALL", "DONE")
	wantChildren(p, "ALL", "FAILED boom, DISCARDED, SUCCESSFUL 30")
	if p.Claimed.Attempt != 1 {
		p.T.Errorf("attempt %d", p.Claimed.Attempt)
	}
}

func waitsForNoChildren(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool)
	for _, until := range []gen.ChildCondition{"ALL", "FIRST", "FIRST_SUCCESS"} {
		await(p, p.Pool, until, "DONE")
		wantChildren(p, string(until), "")
	}
}

func lastChildrenEndConcurrently(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool, "", "")
	await(p, p.Pool, "ALL", "WAITING")
	p.Suspend(p.Pool)
	open := p.Session(p.T, ReadCommitted)
	Exec(p.T, open, "begin")
	succeed(p, open, 0)
	succeed(p, p.Pool, 1)
	sweepSteps(p.StepEnv)
	wantNotDue(p.StepEnv)
	Exec(p.T, open, "commit")
	sweepSteps(p.StepEnv)
	p.Resume()
}

func keepsTheFirstChild(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool, "", "", "", "")
	await(p, p.Pool, "FIRST", "WAITING")
	p.Suspend(p.Pool)
	failChild(p, 1)
	p.Resume()
	await(p, p.Pool, "FIRST", "DONE")
	await(p, p.Pool, "FIRST_SUCCESS", "WAITING")
	p.Suspend(p.Pool)
	sweepSteps(p.StepEnv)
	wantNotDue(p.StepEnv)
	succeed(p, p.Pool, 2)
	succeed(p, p.Pool, 0)
	p.Retry(p.T, p.Pool, p.Children[1])
	succeed(p, p.Pool, 1)
	p.Resume()
	await(p, p.Pool, "FIRST", "DONE")
	await(p, p.Pool, "FIRST_SUCCESS", "DONE")
	wantChildren(p, "FIRST", "READY, FAILED boom first, READY, READY")
	wantChildren(p, "FIRST_SUCCESS", "SUCCESSFUL 10, SUCCESSFUL 20, SUCCESSFUL 30 first, READY")
}

func keepsTheTimeout(p *ParentEnv, clock Clock) {
	p.Spawn(p.Pool, "", "")
	await(p, p.Pool, "ALL", "WAITING")
	p.Suspend(p.Pool)
	succeed(p, p.Pool, 0)
	clock.Forward(p.T, time.Hour)
	p.Resume()
	await(p, p.Pool, "ALL", "TIMED_OUT")
	wantStepQuery(p.StepEnv, "select pgqueue.delete_step_errors(@, '{ALL,kids}', $1)::text", "1")
	await(p, p.Pool, "ALL", "TIMED_OUT") // the reopened wait keeps its original deadline, so it times out again
	succeed(p, p.Pool, 1)
	wantStepQuery(p.StepEnv, "select pgqueue.delete_step_errors(@, null, $1)::text", "0")
	await(p, p.Pool, "ALL", "TIMED_OUT")
	wantChildren(p, "ALL", "SUCCESSFUL 10, READY")
	wantStepQuery(p.StepEnv, "select pgqueue.delete_step_errors(@, '{ALL}', $1)::text", "1")
	await(p, p.Pool, "ALL", "DONE")
	wantChildren(p, "ALL", "SUCCESSFUL 10, SUCCESSFUL 20")
}

func restartsTheTimeoutOfAReopenedWait(p *ParentEnv, clock Clock) {
	p.Spawn(p.Pool, "")
	failChild(p, 0)
	await(p, p.Pool, "ALL", "DONE")
	wantStepQuery(p.StepEnv, "select (steps -> 'ALL' -> 'result')::text from pgqueue.get_checkpoint(@, $1)", "null")
	wantStepQuery(p.StepEnv, "select count(result)::text from pgqueue.list_steps(#, $1) where name = 'ALL'", "0")
	p.Must(p.Pool, "select pgqueue.delete_step_errors(@, '{ALL}', $1)")
	clock.Forward(p.T, 2*time.Hour)
	p.Retry(p.T, p.Pool, p.Children[0])
	await(p, p.Pool, "ALL", "WAITING")
	clock.Forward(p.T, time.Hour)
	await(p, p.Pool, "ALL", "TIMED_OUT")
}

// sharesAChild checks that two parents that share a child through an active key both receive its result. The child is already running when
// the second parent spawns it. The retention is 0, so the child's task row is deleted as soon as it finishes.
func sharesAChild(p *ParentEnv, _ Clock) {
	p.Must(p.Pool, "select pgqueue.set_retention('0', namespace => $1)")
	id := Value[string](p.T, p.Pool, "select task_id::text from pgqueue.enqueue('child', queue => 'a', active_key => 'shared', namespace => $1)", p.NS)
	parents := []*ParentEnv{p, sibling(p)}
	p.Spawn(p.Pool, sharedKey)
	child := startChild(p, 0)
	for _, parent := range parents {
		if parent.Spawn(p.Pool, sharedKey); parent.Children[0].String() != id {
			p.T.Fatalf("the child is %s, want %s", parent.Children[0], id)
		}
		await(parent, p.Pool, "ALL", "WAITING")
		parent.Suspend(p.Pool)
	}
	sweepSteps(p.StepEnv)
	Exec(p.T, p.Pool, "select pgqueue.complete($2, $3, '7', $1)", p.NS, id, child.LeaseNumber)
	sweepSteps(p.StepEnv)
	wantStepQuery(p.StepEnv, "select count(*)::text from pgqueue.claim('"+p.LeaseID.String()+"', max_tasks => 5, namespace => $1)", "2")
	for _, parent := range parents {
		parent.Claimed.LeaseNumber++
		await(parent, p.Pool, "ALL", "DONE")
		wantChildren(parent, "ALL", "SUCCESSFUL 7")
		p.Complete(p.T, p.Pool, parent.Claimed)
	}
	wantNoChildRows(p)
}

func adoptsAFinishedChild(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool, sharedWindow)
	succeed(p, p.Pool, 0)
	p.Complete(p.T, p.Pool, p.Claimed)
	for _, want := range []string{"SUCCESSFUL 10", "SUCCESSFUL lost"} {
		later := sibling(p)
		later.Spawn(p.Pool, sharedWindow)
		await(later, p.Pool, "ALL", "DONE")
		wantChildren(later, "ALL", want)
		p.Complete(p.T, p.Pool, later.Claimed)
		p.Prune(p.T, p.Pool)
	}
}

// followsASupersededChild checks that a parent gets the result of the task that replaces its child. Child 0 reuses a running task. Child 1
// has the same active key with on_duplicate LATEST, so it is a new task, which replaces child 0 when child 0 snoozes. Both children must
// then report the new task's result.
func followsASupersededChild(p *ParentEnv, _ Clock) {
	other := sibling(p)
	other.Spawn(p.Pool, sharedKey)
	running := startChild(other, 0)
	if got := p.Spawn(p.Pool, sharedKey, sharedLatest); got != "REUSED CREATED" {
		p.T.Fatal(got)
	}
	await(p, p.Pool, "FIRST", "WAITING")
	p.Suspend(p.Pool)
	Exec(p.T, p.Pool, "select pgqueue.snooze($2, $3, '0', $1)", p.NS, running.ID.String(), running.LeaseNumber)
	sweepSteps(p.StepEnv)
	wantNotDue(p.StepEnv)
	succeed(p, p.Pool, 1)
	p.Resume()
	await(p, p.Pool, "FIRST", "DONE")
	wantChildren(p, "FIRST", "SUCCESSFUL 20 first, SUCCESSFUL 20")
	wantChildren(other, "", "SUCCESSFUL 20")
}

func separatesChildrenFromMembers(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool, "", "")
	wantStepQuery(p.StepEnv, "select count(*)::text from pgqueue.group_results(#, $1)", "0")
	wantStepQuery(p.StepEnv, "select string_agg(cardinality(members)::text, ' ') from pgqueue.group_graph(#, namespace => $1)", "2 0 0")
	wantStepQuery(p.StepEnv, "select string_agg(name, ' ') from pgqueue.group_graph('"+p.Children[0].String()+"', namespace => $1)", "child send child")
}

func keepsOutcomesWithoutRetention(p *ParentEnv, _ Clock) {
	p.Must(p.Pool, "select pgqueue.set_retention('0', '0', task_name => 'child', namespace => $1)")
	p.Spawn(p.Pool, "", "")
	failChild(p, 1)
	succeed(p, p.Pool, 0)
	p.Must(p.Pool, "select pgqueue.prune(namespace => $1)")
	wantStepQuery(p.StepEnv, "select count(*)::text from pgqueue.preview_prune(namespace => $1)", "0")
	if n := p.Tasks(p.T); n != 3 {
		p.T.Errorf("%d tasks are left beside a pending parent", n)
	}
	p.Must(p.Pool, "select pgqueue.fail(@, 'boom', discard => true, namespace => $1)")
	p.Must(p.Pool, "select pgqueue.prune(namespace => $1)")
	if n := p.Tasks(p.T); n != 1 {
		p.T.Errorf("%d tasks are left beside a discarded parent", n)
	}
	p.Retry(p.T, p.Pool, p.Claimed.ID)
	p.Resume()
	await(p, p.Pool, "FIRST", "DONE")
	wantChildren(p, "FIRST", "SUCCESSFUL 10, FAILED boom first")
}

func prunesFormerChildren(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool, "")
	succeed(p, p.Pool, 0)
	p.Suspend(p.Pool)
	before := p.Prune(p.T, p.Pool)
	p.Must(p.Pool, "select pgqueue.enqueue('send', active_key => 'k', on_duplicate => 'LATEST', namespace => $1)")
	if after := p.Prune(p.T, p.Pool); before.Tasks != 0 || after.Tasks != 1 {
		p.T.Errorf("pruned %d tasks before the parent started over, and %d after", before.Tasks, after.Tasks)
	}
}

func noticesADeletedChild(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool, "")
	await(p, p.Pool, "ALL", "WAITING")
	p.Suspend(p.Pool)
	Exec(p.T, p.Pool, "delete from pgqueue.task where namespace = $1::text and id = $2::uuid", p.NS, p.Children[0].String())
	p.Must(p.Pool, "select pgqueue.maintain(namespace => $1)")
	p.Resume()
	await(p, p.Pool, "ALL", "DONE")
	wantChildren(p, "ALL", "deleted")
}

func survivesCancelAndRetry(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool, "", "")
	await(p, p.Pool, "ALL", "WAITING")
	p.Suspend(p.Pool)
	wantStepQuery(p.StepEnv, "select pgqueue.cancel(#, namespace => $1)::text", "DISCARDED")
	succeed(p, p.Pool, 0)
	sweepSteps(p.StepEnv)
	wantNotDue(p.StepEnv)
	p.Retry(p.T, p.Pool, p.Claimed.ID)
	p.Resume()
	await(p, p.Pool, "ALL", "WAITING")
	p.Suspend(p.Pool)
	succeed(p, p.Pool, 1)
	p.Resume()
	await(p, p.Pool, "ALL", "DONE")
	wantChildren(p, "ALL", "SUCCESSFUL 10, SUCCESSFUL 20")
}

func spawnsAgainAfterStartOver(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool, sharedKey, "")
	for _, startOver := range []string{
		"pgqueue.cancel(#, namespace => $1), pgqueue.retry(#, $1, start_over => true)",
		"pgqueue.enqueue('send', active_key => 'k', on_duplicate => 'LATEST', namespace => $1)",
	} {
		await(p, p.Pool, "ALL", "WAITING")
		p.Suspend(p.Pool)
		p.Must(p.Pool, "select "+strings.ReplaceAll(startOver, "#", "'"+p.Claimed.ID.String()+"'"))
		wantNoChildRows(p)
		p.Resume()
		if got := p.Spawn(p.Pool, sharedKey, ""); got != "REUSED CREATED" {
			p.T.Errorf("after %s: %s", startOver, got)
		}
	}
}

func deletesChildRowsBesideAnOutcome(p *ParentEnv, _ Clock) {
	p.Spawn(p.Pool, "", "")
	p.Complete(p.T, p.Pool, p.Claimed)
	open := p.Session(p.T, ReadCommitted)
	Exec(p.T, open, "begin")
	succeed(p, open, 0)
	p.Prune(p.T, p.Pool)
	Exec(p.T, open, "commit")
	succeed(p, p.Pool, 1)
	sweepSteps(p.StepEnv)
	wantNoChildRows(p)
}

// One transaction completes a child, while another makes its parent wait for it and snooze. The test interleaves their statements in
// several orders, and runs maintenance after each statement. The parent must wake up in every order.
func TestE13_ChildEndsAtEveryPoint(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	for _, level := range []string{ReadCommitted, RepeatableRead} {
		parent, child := e.Session(t, level), e.Session(t, level)
		// Each letter is one statement. The parent calls await_children (w), snoozes (s) and commits (c). The child completes (e) and
		// commits (x).
		for _, order := range []string{"wexsc", "wesxc", "wescx", "wsexc", "wsecx", "wscex"} {
			t.Run(level+" "+order, func(t *testing.T) {
				p := e.NewParentEnv(t)
				p.Spawn(p.Pool, "")
				Exec(t, parent, "begin")
				Exec(t, child, "begin")
				for _, action := range order {
					map[rune]func(){
						'w': func() { await(p, parent, "ALL", "WAITING") }, 's': func() { p.Suspend(parent) }, 'c': func() { Exec(t, parent, "commit") },
						'e': func() { succeed(p, child, 0) }, 'x': func() { Exec(t, child, "commit") },
					}[action]()
					sweepSteps(p.StepEnv)
				}
				p.Resume()
				await(p, p.Pool, "ALL", "DONE")
			})
		}
	}
}
