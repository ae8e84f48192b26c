package integration_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const (
	sharedKey    = `"active_key": "shared"`
	sharedLatest = sharedKey + `, "on_duplicate": "LATEST"`
	sharedWindow = `"window_key": "shared", "window_length": "1 day"`
)

// runParents runs each case with a new parent, in one database.
func runParents(t *testing.T, cases map[string]func(*parentEnv, clock)) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	for name, run := range cases {
		t.Run(name, func(t *testing.T) {
			p := e.newParentEnv(t)
			run(p, clock)
			p.sweepSteps()
			p.checkNamespace(t)
		})
	}
}

func TestE12_E16_ChildrenInSQL(t *testing.T) {
	slow.Test(t)
	runParents(t, map[string]func(*parentEnv, clock){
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

func spawnsOnce(p *parentEnv, _ clock) {
	session := p.session(p.t, readCommitted)
	exec(p.t, session, "begin")
	p.spawn(session, "", "")
	exec(p.t, session, "rollback")
	p.wantSteps("")

	if got := p.spawn(p.pool, "", sharedKey, sharedKey); got != "CREATED CREATED REUSED" {
		p.t.Error(got)
	}
	first, stale := p.children, *p.stepEnv
	p.must(p.pool, "select pgqueue.fail(@, 'boom', retry_after => '0', namespace => $1)")
	p.resume()
	if got := p.spawn(p.pool, ""); got != "REUSED REUSED REUSED" || !slices.Equal(p.children, first) || p.tasks(p.t) != 3 {
		p.t.Errorf("the second call returns %s %s, the first %s", got, p.children, first)
	}
	for _, call := range []string{
		`spawn_children(@, 'new', '[{"task_name": "child"}]'`, "spawn_children(@, 'kids', '[]'", "await_children(@, 'w', 'kids', '0'",
		"await_children(@, 'w', 'unknown', '0'",
	} {
		wantError(p.t, stale.sql(p.pool, "select pgqueue."+call+", namespace => $1)"), "PQ011")
	}
	p.succeed(p.pool, 1)
	p.wantChildren("", "READY, SUCCESSFUL 20, SUCCESSFUL 20")
}

func spawnsOnceConcurrently(p *parentEnv, _ clock) {
	first, second := p.session(p.t, readCommitted), p.session(p.t, readCommitted)
	exec(p.t, first, "begin")
	p.spawn(first, "")
	done := make(chan error, 1)
	go func() {
		_, err := p.trySpawn(second, "")
		done <- err
	}()
	pgtest.WaitBlocked(p.t, p.pool, second.PgConn().PID())
	exec(p.t, first, "commit")
	if err := wait(p.t, done); err != nil || p.tasks(p.t) != 2 {
		p.t.Errorf("%d tasks, %v", p.tasks(p.t), err)
	}
}

func rejectsBadChildren(p *parentEnv, _ clock) {
	p.must(p.pool, "select pgqueue.save_step(@, 'step', namespace => $1), pgqueue.spawn_children(@, 'none', '[]', namespace => $1)")
	p.must(p.pool, "select pgqueue.await_children(@, 'wait', 'none', '0', namespace => $1)")
	for _, call := range []string{
		"spawn_children(@, 'a', null", "spawn_children(@, 'a', '{}'", "spawn_children(@, '', '[]'", "spawn_children(@, 'step', '[]'",
		"spawn_children(@, 'a', '" + childItems("", `"after": [1]`) + "'", "spawn_children(@, 'a', '" + childItems("", `"priority": 101`) + "'",
		`spawn_children(@, 'a', '[{"task_name": "send", "active_key": "k"}]'`,
		`spawn_children(@, 'a', to_jsonb(array_fill('{"task_name": "child"}'::jsonb, '{10001}'))`,
		"await_children(@, 'a', 'step', '0'", "await_children(@, 'a', null, '0'", "await_children(@, 'a', 'none', '-1 second'",
		"await_children(@, 'none', 'none', '0'", "await_children(@, 'wait', 'none', '0', 'FIRST'", "save_step(@, 'none'", "sleep(@, 'wait', '0'",
		"list_children('" + p.claimed.ID.String() + "', 'none'",
	} {
		wantError(p.t, p.sql(p.pool, "select pgqueue."+call+", namespace => $1)"), "22023")
	}
	p.want("select string_agg(name, ' ') from pgqueue.list_steps(#, $1)", "step none wait")
	if n := p.tasks(p.t); n != 1 {
		p.t.Errorf("%d tasks", n)
	}
}

func spawningNeedsBothGrants(p *parentEnv, _ clock) {
	worker, producer := p.role(p.t, "worker"), p.role(p.t, "producer")
	p.grant(p.t, gen.RoleKindWorker, worker)
	p.grant(p.t, gen.RoleKindProducer, producer)
	denied := func(role string) {
		p.t.Helper()
		_, err := p.trySpawn(p.as(p.t, role), "")
		wantError(p.t, err, "42501")
	}
	denied(worker)
	denied(producer)
	p.grant(p.t, gen.RoleKindProducer, worker, "elsewhere")
	denied(worker)
	p.grant(p.t, gen.RoleKindProducer, worker, p.ns)
	p.spawn(p.as(p.t, worker), "")

	other := p.newStepEnv(p.t)
	p.grant(p.t, gen.RoleKindReader, producer, other.ns)
	if got, err := gen.ListNamespaces(p.t.Context(), p.as(p.t, producer)); err != nil || !slices.Equal(got, []string{other.ns}) {
		p.t.Errorf("a reader of %s lists the namespaces %q, %v", other.ns, got, err)
	}
}

func waitsForAllChildren(p *parentEnv, _ clock) {
	p.spawn(p.pool, "", "", "")
	p.await(p.pool, "ALL", "WAITING")
	p.suspend(p.pool)
	p.want("select waits_for::text from pgqueue.explain_task(#, $1)", `{"children ALL"}`)
	p.want("select waits_for from pgqueue.run_now(array[#]::uuid[], namespace => $1)", "children ALL")
	p.succeed(p.pool, 2)
	p.failChild(0)
	p.sweepSteps()
	p.wantNotDue()
	p.discard(p.t, p.pool, p.children[1])
	p.resume() // claims the parent, which must be due even though no maintenance has run since the discard
	p.await(p.pool, "ALL", "DONE")
	p.wantChildren("ALL", "FAILED boom, DISCARDED, SUCCESSFUL 30")
	if p.claimed.Attempt != 1 {
		p.t.Errorf("attempt %d", p.claimed.Attempt)
	}
}

func waitsForNoChildren(p *parentEnv, _ clock) {
	p.spawn(p.pool)
	for _, until := range []gen.ChildCondition{"ALL", "FIRST", "FIRST_SUCCESS"} {
		p.await(p.pool, until, "DONE")
		p.wantChildren(string(until), "")
	}
}

func lastChildrenEndConcurrently(p *parentEnv, _ clock) {
	p.spawn(p.pool, "", "")
	p.await(p.pool, "ALL", "WAITING")
	p.suspend(p.pool)
	open := p.session(p.t, readCommitted)
	exec(p.t, open, "begin")
	p.succeed(open, 0)
	p.succeed(p.pool, 1)
	p.sweepSteps()
	p.wantNotDue()
	exec(p.t, open, "commit")
	p.sweepSteps()
	p.resume()
}

func keepsTheFirstChild(p *parentEnv, _ clock) {
	p.spawn(p.pool, "", "", "", "")
	p.await(p.pool, "FIRST", "WAITING")
	p.suspend(p.pool)
	p.failChild(1)
	p.resume()
	p.await(p.pool, "FIRST", "DONE")
	p.await(p.pool, "FIRST_SUCCESS", "WAITING")
	p.suspend(p.pool)
	p.sweepSteps()
	p.wantNotDue()
	p.succeed(p.pool, 2)
	p.succeed(p.pool, 0)
	p.retry(p.t, p.pool, p.children[1])
	p.succeed(p.pool, 1)
	p.resume()
	p.await(p.pool, "FIRST", "DONE")
	p.await(p.pool, "FIRST_SUCCESS", "DONE")
	p.wantChildren("FIRST", "READY, FAILED boom first, READY, READY")
	p.wantChildren("FIRST_SUCCESS", "SUCCESSFUL 10, SUCCESSFUL 20, SUCCESSFUL 30 first, READY")
}

func keepsTheTimeout(p *parentEnv, clock clock) {
	p.spawn(p.pool, "", "")
	p.await(p.pool, "ALL", "WAITING")
	p.suspend(p.pool)
	p.succeed(p.pool, 0)
	clock.forward(p.t, time.Hour)
	p.resume()
	p.await(p.pool, "ALL", "TIMED_OUT")
	p.want("select pgqueue.delete_step_errors(@, '{ALL,kids}', $1)::text", "1")
	p.await(p.pool, "ALL", "TIMED_OUT") // the reopened wait keeps its original deadline, so it times out again
	p.succeed(p.pool, 1)
	p.want("select pgqueue.delete_step_errors(@, null, $1)::text", "0")
	p.await(p.pool, "ALL", "TIMED_OUT")
	p.wantChildren("ALL", "SUCCESSFUL 10, READY")
	p.want("select pgqueue.delete_step_errors(@, '{ALL}', $1)::text", "1")
	p.await(p.pool, "ALL", "DONE")
	p.wantChildren("ALL", "SUCCESSFUL 10, SUCCESSFUL 20")
}

func restartsTheTimeoutOfAReopenedWait(p *parentEnv, clock clock) {
	p.spawn(p.pool, "")
	p.failChild(0)
	p.await(p.pool, "ALL", "DONE")
	p.want("select (steps -> 'ALL' -> 'result')::text from pgqueue.get_checkpoint(@, $1)", "null")
	p.want("select count(result)::text from pgqueue.list_steps(#, $1) where name = 'ALL'", "0")
	p.must(p.pool, "select pgqueue.delete_step_errors(@, '{ALL}', $1)")
	clock.forward(p.t, 2*time.Hour)
	p.retry(p.t, p.pool, p.children[0])
	p.await(p.pool, "ALL", "WAITING")
	clock.forward(p.t, time.Hour)
	p.await(p.pool, "ALL", "TIMED_OUT")
}

// sharesAChild checks that two parents that share a child through an active key both receive its result. The child is already running when
// the second parent spawns it. The retention is 0, so the child's task row is deleted as soon as it finishes.
func sharesAChild(p *parentEnv, _ clock) {
	p.must(p.pool, "select pgqueue.set_retention('0', namespace => $1)")
	id := value[string](p.t, p.pool, "select task_id::text from pgqueue.enqueue('child', queue => 'a', active_key => 'shared', namespace => $1)", p.ns)
	parents := []*parentEnv{p, p.sibling()}
	p.spawn(p.pool, sharedKey)
	child := p.startChild(0)
	for _, parent := range parents {
		if parent.spawn(p.pool, sharedKey); parent.children[0].String() != id {
			p.t.Fatalf("the child is %s, want %s", parent.children[0], id)
		}
		parent.await(p.pool, "ALL", "WAITING")
		parent.suspend(p.pool)
	}
	p.sweepSteps()
	exec(p.t, p.pool, "select pgqueue.complete($2, $3, '7', $1)", p.ns, id, child.LeaseNumber)
	p.sweepSteps()
	p.want("select count(*)::text from pgqueue.claim('"+p.leaseID.String()+"', max_tasks => 5, namespace => $1)", "2")
	for _, parent := range parents {
		parent.claimed.LeaseNumber++
		parent.await(p.pool, "ALL", "DONE")
		parent.wantChildren("ALL", "SUCCESSFUL 7")
		p.complete(p.t, p.pool, parent.claimed)
	}
	p.wantNoChildRows()
}

func adoptsAFinishedChild(p *parentEnv, _ clock) {
	p.spawn(p.pool, sharedWindow)
	p.succeed(p.pool, 0)
	p.complete(p.t, p.pool, p.claimed)
	for _, want := range []string{"SUCCESSFUL 10", "SUCCESSFUL lost"} {
		later := p.sibling()
		later.spawn(p.pool, sharedWindow)
		later.await(p.pool, "ALL", "DONE")
		later.wantChildren("ALL", want)
		p.complete(p.t, p.pool, later.claimed)
		p.prune(p.t, p.pool)
	}
}

// followsASupersededChild checks that a parent gets the result of the task that replaces its child. Child 0 reuses a running task. Child 1
// has the same active key with on_duplicate LATEST, so it is a new task, which replaces child 0 when child 0 snoozes. Both children must
// then report the new task's result.
func followsASupersededChild(p *parentEnv, _ clock) {
	other := p.sibling()
	other.spawn(p.pool, sharedKey)
	running := other.startChild(0)
	if got := p.spawn(p.pool, sharedKey, sharedLatest); got != "REUSED CREATED" {
		p.t.Fatal(got)
	}
	p.await(p.pool, "FIRST", "WAITING")
	p.suspend(p.pool)
	exec(p.t, p.pool, "select pgqueue.snooze($2, $3, '0', $1)", p.ns, running.ID.String(), running.LeaseNumber)
	p.sweepSteps()
	p.wantNotDue()
	p.succeed(p.pool, 1)
	p.resume()
	p.await(p.pool, "FIRST", "DONE")
	p.wantChildren("FIRST", "SUCCESSFUL 20 first, SUCCESSFUL 20")
	other.wantChildren("", "SUCCESSFUL 20")
}

func separatesChildrenFromMembers(p *parentEnv, _ clock) {
	p.spawn(p.pool, "", "")
	p.want("select count(*)::text from pgqueue.group_results(#, $1)", "0")
	p.want("select string_agg(cardinality(members)::text, ' ') from pgqueue.group_graph(#, namespace => $1)", "2 0 0")
	p.want("select string_agg(name, ' ') from pgqueue.group_graph('"+p.children[0].String()+"', namespace => $1)", "child send child")
}

func keepsOutcomesWithoutRetention(p *parentEnv, _ clock) {
	p.must(p.pool, "select pgqueue.set_retention('0', '0', task_name => 'child', namespace => $1)")
	p.spawn(p.pool, "", "")
	p.failChild(1)
	p.succeed(p.pool, 0)
	p.must(p.pool, "select pgqueue.prune(namespace => $1)")
	p.want("select count(*)::text from pgqueue.preview_prune(namespace => $1)", "0")
	if n := p.tasks(p.t); n != 3 {
		p.t.Errorf("%d tasks are left beside a pending parent", n)
	}
	p.must(p.pool, "select pgqueue.fail(@, 'boom', discard => true, namespace => $1)")
	p.must(p.pool, "select pgqueue.prune(namespace => $1)")
	if n := p.tasks(p.t); n != 1 {
		p.t.Errorf("%d tasks are left beside a discarded parent", n)
	}
	p.retry(p.t, p.pool, p.claimed.ID)
	p.resume()
	p.await(p.pool, "FIRST", "DONE")
	p.wantChildren("FIRST", "SUCCESSFUL 10, FAILED boom first")
}

func prunesFormerChildren(p *parentEnv, _ clock) {
	p.spawn(p.pool, "")
	p.succeed(p.pool, 0)
	p.suspend(p.pool)
	before := p.prune(p.t, p.pool)
	p.must(p.pool, "select pgqueue.enqueue('send', active_key => 'k', on_duplicate => 'LATEST', namespace => $1)")
	if after := p.prune(p.t, p.pool); before.Tasks != 0 || after.Tasks != 1 {
		p.t.Errorf("pruned %d tasks before the parent started over, and %d after", before.Tasks, after.Tasks)
	}
}

func noticesADeletedChild(p *parentEnv, _ clock) {
	p.spawn(p.pool, "")
	p.await(p.pool, "ALL", "WAITING")
	p.suspend(p.pool)
	exec(p.t, p.pool, "delete from pgqueue.task where namespace = $1::text and id = $2::uuid", p.ns, p.children[0].String())
	p.must(p.pool, "select pgqueue.maintain(namespace => $1)")
	p.resume()
	p.await(p.pool, "ALL", "DONE")
	p.wantChildren("ALL", "deleted")
}

func survivesCancelAndRetry(p *parentEnv, _ clock) {
	p.spawn(p.pool, "", "")
	p.await(p.pool, "ALL", "WAITING")
	p.suspend(p.pool)
	p.want("select pgqueue.cancel(#, namespace => $1)::text", "DISCARDED")
	p.succeed(p.pool, 0)
	p.sweepSteps()
	p.wantNotDue()
	p.retry(p.t, p.pool, p.claimed.ID)
	p.resume()
	p.await(p.pool, "ALL", "WAITING")
	p.suspend(p.pool)
	p.succeed(p.pool, 1)
	p.resume()
	p.await(p.pool, "ALL", "DONE")
	p.wantChildren("ALL", "SUCCESSFUL 10, SUCCESSFUL 20")
}

func spawnsAgainAfterStartOver(p *parentEnv, _ clock) {
	p.spawn(p.pool, sharedKey, "")
	for _, startOver := range []string{
		"pgqueue.cancel(#, namespace => $1), pgqueue.retry(#, $1, start_over => true)",
		"pgqueue.enqueue('send', active_key => 'k', on_duplicate => 'LATEST', namespace => $1)",
	} {
		p.await(p.pool, "ALL", "WAITING")
		p.suspend(p.pool)
		p.must(p.pool, "select "+strings.ReplaceAll(startOver, "#", "'"+p.claimed.ID.String()+"'"))
		p.wantNoChildRows()
		p.resume()
		if got := p.spawn(p.pool, sharedKey, ""); got != "REUSED CREATED" {
			p.t.Errorf("after %s: %s", startOver, got)
		}
	}
}

func deletesChildRowsBesideAnOutcome(p *parentEnv, _ clock) {
	p.spawn(p.pool, "", "")
	p.complete(p.t, p.pool, p.claimed)
	open := p.session(p.t, readCommitted)
	exec(p.t, open, "begin")
	p.succeed(open, 0)
	p.prune(p.t, p.pool)
	exec(p.t, open, "commit")
	p.succeed(p.pool, 1)
	p.sweepSteps()
	p.wantNoChildRows()
}

// One transaction completes a child, while another makes its parent wait for it and snooze. The test interleaves their statements in
// several orders, and runs maintenance after each statement. The parent must wake up in every order.
func TestE13_ChildEndsAtEveryPoint(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for _, level := range []string{readCommitted, repeatableRead} {
		parent, child := e.session(t, level), e.session(t, level)
		// Each letter is one statement. The parent calls await_children (w), snoozes (s) and commits (c). The child completes (e) and
		// commits (x).
		for _, order := range []string{"wexsc", "wesxc", "wescx", "wsexc", "wsecx", "wscex"} {
			t.Run(level+" "+order, func(t *testing.T) {
				p := e.newParentEnv(t)
				p.spawn(p.pool, "")
				exec(t, parent, "begin")
				exec(t, child, "begin")
				for _, action := range order {
					map[rune]func(){
						'w': func() { p.await(parent, "ALL", "WAITING") }, 's': func() { p.suspend(parent) }, 'c': func() { exec(t, parent, "commit") },
						'e': func() { p.succeed(child, 0) }, 'x': func() { exec(t, child, "commit") },
					}[action]()
					p.sweepSteps()
				}
				p.resume()
				p.await(p.pool, "ALL", "DONE")
			})
		}
	}
}
