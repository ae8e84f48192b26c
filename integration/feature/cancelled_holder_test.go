package feature_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

const itemOfUser = `{"task_name": "send", "active_key": "user:1"}`

// startAndCancel starts the task id, which must be the only one that is due, and cancels it. The task is still running afterward.
func startAndCancel(t *testing.T, e *Env, id uuid.UUID) gen.ClaimedTask {
	t.Helper()
	task := e.WantDue(t, id)[0]
	e.Cancel(t, id)
	return task
}

// cancelledHolder returns a running task with the key user:1 that has been cancelled.
func cancelledHolder(t *testing.T, e *Env) gen.ClaimedTask {
	t.Helper()
	return startAndCancel(t, e, e.Create(t, e.Active("user:1")))
}

// wantStartAfter checks that the task next starts once the cancelled task old has stopped, and no sooner.
func wantStartAfter(t *testing.T, e *Env, old gen.ClaimedTask, next uuid.UUID) {
	t.Helper()
	e.Sweep(t)
	e.WantDue(t)
	e.CheckNamespace(t)
	e.Fail(t, e.Pool, old, gen.TaskStatusDiscarded)
	e.WantDue(t, next)
}

// wantText checks the result of a query whose only parameter is the namespace.
func wantText(t *testing.T, e *Env, query, want string) {
	t.Helper()
	if got := Value[string](t, e.Pool, query, e.NS); got != want {
		t.Errorf("%s returns %q, want %q", query, got, want)
	}
}

func TestX3_EveryRequestFollowsACancelledHolder(t *testing.T) {
	t.Parallel()
	Scenarios(t, map[string]func(*testing.T, *Env){
		"a derived key": func(t *testing.T, e *Env) {
			r := e.Typed("send", `{"user": 1}`)
			old := startAndCancel(t, e, e.Create(t, r))
			wantStartAfter(t, e, old, e.Create(t, r))
		},
		"a template key with a separator in its value": func(t *testing.T, e *Env) {
			e.Declare(t, gen.DeclareTaskParams{TaskName: "send", ActiveKeyTemplate: new("{$.a}:{$.b}")})
			r := e.Typed("send", `{"a": "x:y", "b": "z"}`)
			old := startAndCancel(t, e, e.Create(t, r))
			wantStartAfter(t, e, old, e.Create(t, r))
		},
		"batches and window keys": func(t *testing.T, e *Env) {
			for _, level := range Levels {
				for _, window := range []*string{nil, new("request")} {
					e := e.NewNamespace()
					old, r := cancelledHolder(t, e), e.Active("user:1")
					match := gen.DuplicateMatchActive
					if window != nil {
						r.WindowKey, r.WindowLength, match = window, new(time.Hour), gen.DuplicateMatchBoth
					}
					got := e.EnqueueMany(t, e.Session(t, level), []BatchItem{{Request: r}, {Request: r}})
					next := WantCreated(t, got[0])
					WantReused(t, got[1], next, match)
					wantStartAfter(t, e, old, next)
					WantReused(t, e.Enqueue(t, r), next, match)
				}
			}
		},
		"a new window, but not one from before the cancellation": func(t *testing.T, e *Env) {
			before, after := e.Window("before", time.Hour), e.Window("after", time.Hour)
			before.ActiveKey, after.ActiveKey = new("user:1"), new("user:1")
			id := e.Create(t, e.Active("user:1"))
			WantReused(t, e.Enqueue(t, before), id, gen.DuplicateMatchActive)
			old := startAndCancel(t, e, id)
			WantReused(t, e.Enqueue(t, before), id, gen.DuplicateMatchWindow)
			next := e.Create(t, after)
			WantReused(t, e.Enqueue(t, after), next, gen.DuplicateMatchBoth)
			wantStartAfter(t, e, old, next)
		},
		"LATEST": func(t *testing.T, e *Env) {
			old := cancelledHolder(t, e)
			next := e.Create(t, e.Active("user:1"))
			WantReplaced(t, e.Enqueue(t, e.Latest("user:1", "2")), next)
			wantStartAfter(t, e, old, next)
		},
		"a follower from before the cancellation": func(t *testing.T, e *Env) {
			old := e.WantDue(t, e.Create(t, e.Active("user:1")))[0]
			next := e.Create(t, e.Latest("user:1", "2"))
			e.Cancel(t, old.ID)
			WantReused(t, e.Enqueue(t, e.Active("user:1")), next, gen.DuplicateMatchActive)
			wantStartAfter(t, e, old, next)
		},
		"after the first follower is cancelled too": func(t *testing.T, e *Env) {
			old := cancelledHolder(t, e)
			e.Cancel(t, e.Create(t, e.Active("user:1")))
			wantStartAfter(t, e, old, e.Create(t, e.Active("user:1")))
		},
		"run_schedule_now": func(t *testing.T, e *Env) {
			old := cancelledHolder(t, e)
			e.Schedule(t, gen.DeclareScheduleParams{Name: "daily", Cron: new("@daily"), Task: json.RawMessage(itemOfUser)})
			wantStartAfter(t, e, old, Value[uuid.UUID](t, e.Pool, "select task_id from pgqueue.run_schedule_now('daily', $1::text)", e.NS))
		},
		"a child": func(t *testing.T, e *Env) {
			old := cancelledHolder(t, e)
			parent := e.WantDue(t, e.Create(t, e.Active("parent")))[0]
			wantStartAfter(t, e, old, e.SpawnItems(t, parent, itemOfUser)[0])
		},
		"a retry": func(t *testing.T, e *Env) {
			failed := e.Create(t, e.Active("user:1"))
			e.Settle(t, failed, gen.TaskStatusFailed)
			old := cancelledHolder(t, e)
			skipping := "select array(select pgqueue.list_retryable(array[$1::uuid], $2::text))"
			if slices.Contains(Value[[]uuid.UUID](t, e.Pool, skipping, failed, e.NS), failed) {
				t.Error("a bulk retry takes the failed task, although the cancelled one may still succeed")
			}
			if got := e.Retry(t, e.Pool, failed); got.KeyHolderID != nil {
				t.Errorf("the retry returns %s", Show(got))
			}
			wantStartAfter(t, e, old, failed)
		},
		"a copy": func(t *testing.T, e *Env) {
			failed := e.Create(t, e.Latest("user:1", "1"))
			e.Settle(t, failed, gen.TaskStatusFailed)
			old := startAndCancel(t, e, e.Create(t, e.Latest("user:1", "2")))
			next := Value[uuid.UUID](t, e.Pool, "select task_id from pgqueue.copy_task($1::uuid, namespace => $2::text)", failed, e.NS)
			wantStartAfter(t, e, old, next)
		},
		"the follower's replacement, which is not LATEST": func(t *testing.T, e *Env) {
			old := cancelledHolder(t, e)
			next := Value[uuid.UUID](t, e.Pool,
				"select task_id from pgqueue.copy_task($1::uuid, '2', discard_original => true, namespace => $2::text)",
				e.Create(t, e.Active("user:1")), e.NS)
			if Value[bool](t, e.Pool, "select x::text ~* 'latest' from pgqueue.export_tasks(array[$1::uuid], $2::text) x", next, e.NS) {
				t.Error("the export is LATEST")
			}
			wantStartAfter(t, e, old, next)
		},
	})
}

func TestX3_ATickFollowsACancelledHolder(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	old := cancelledHolder(t, e)
	e.Schedule(t, gen.DeclareScheduleParams{Name: "often", Cron: new("* * * * *"), Task: json.RawMessage(itemOfUser)})
	clock.Forward(t, time.Minute)
	e.RunSchedules(t, e.Pool)
	wantStartAfter(t, e, old, e.KeyHolder(t))
}

func TestX3_EveryEndOfACancelledHolderStartsItsFollower(t *testing.T) {
	t.Parallel()
	const snooze = "pgqueue.snooze(id, number, '1 hour', namespace => ns)"
	cases := map[string]func(*testing.T, *Env){}
	for name, calls := range map[string]string{
		"complete":      "pgqueue.complete(id, number, namespace => ns)",
		"fail":          "pgqueue.fail(id, number, 'boom', retry_after => '1 hour', namespace => ns)",
		"snooze":        snooze,
		"suspend":       "pgqueue.sleep(id, number, 'nap', '1 hour', ns), " + snooze,
		"hand back":     "pgqueue.hand_back(array[id], array[number], ns)",
		"closed lease":  "pgqueue.close_lease(lease, namespace => ns)",
		"lost lease":    "",
		"forced cancel": "pgqueue.cancel(id, ns, force => true)",
	} {
		cases[name] = func(t *testing.T, e *Env) {
			lease := e.Lease(t, time.Hour)
			old := e.Claim(t, e.Pool, lease, e.Create(t, e.Active("user:1")))
			e.Cancel(t, old.ID)
			next := e.Create(t, e.Active("user:1"))
			e.WantDue(t)
			if calls == "" {
				e.Crash(t)
			} else {
				Exec(t, e.Pool, "select "+calls+" from (values ($1::uuid, $2::integer, $3::uuid, $4::text)) v (id, number, lease, ns)",
					old.ID, old.LeaseNumber, lease, e.NS)
			}
			WantReused(t, e.Enqueue(t, e.Active("user:1")), next, gen.DuplicateMatchActive)
			e.WantDue(t, next)
		}
	}
	cases["before the follower is committed"] = func(t *testing.T, e *Env) {
		_, next := endBeforeFollowerCommits(t, e)
		e.Sweep(t)
		e.WantDue(t, next)
	}
	cases["and a retry, which the follower does not supersede"] = func(t *testing.T, e *Env) {
		old, next := endBeforeFollowerCommits(t, e)
		e.Retry(t, e.Pool, old)
		e.Sweep(t)
		Exec(t, e.Pool, "select pgqueue.hand_back(array[$1::uuid], array[$2::integer], $3::text)", old, e.WantDue(t, old)[0].LeaseNumber, e.NS)
		e.Complete(t, e.Pool, e.WantDue(t, old)[0])
		e.WantDue(t, next)
	}
	Scenarios(t, cases)
}

// endBeforeFollowerCommits ends a cancelled holder at a time when its outcome cannot see the follower, which is therefore still waiting.
func endBeforeFollowerCommits(t *testing.T, e *Env) (old, next uuid.UUID) {
	t.Helper()
	task, producer := cancelledHolder(t, e), e.Session(t, ReadCommitted)
	Exec(t, producer, "begin")
	next = WantCreated(t, Enqueue(t, producer, e.Active("user:1")))
	e.Fail(t, e.Pool, task, gen.TaskStatusDiscarded)
	Exec(t, producer, "commit")
	return task.ID, next
}

func TestX3_ReadersSeeThatACancelledTaskHoldsNoKey(t *testing.T) {
	t.Parallel()
	const (
		holder = "select coalesce(min(task_id::text), 'none') from pgqueue.pending_holder('send', 'user:1', $1::text)"
		signal = `select concat_ws(' ', disposition, task_id)
			from pgqueue.send_signal('paid', task_name => 'send', active_key => 'user:1', namespace => $1::text)`
		adopt = `select coalesce(string_agg(concat_ws(' ', task_id, adopted::text, holder_id, error), ', '), 'none')
			from pgqueue.adopt_pending('send', $1::text)`
	)
	Scenarios(t, map[string]func(*testing.T, *Env){
		"lookups and signals": func(t *testing.T, e *Env) {
			old := cancelledHolder(t, e)
			wantText(t, e, holder, "none")
			wantText(t, e, signal, "NOT_FOUND")
			e.UI(t, pgqueueui.Options{}).Get(t, "/keys?name=send&active=user:1", http.StatusOK, "</code> is free",
				"its last task "+old.ID.String()+" was cancelled at", "A new task with the key starts when that one has ended.")
			next := e.Create(t, e.Active("user:1")).String()
			wantText(t, e, holder, next)
			wantText(t, e, signal, "SENT "+next)
			wantText(t, e, "select task_id::text from pgqueue.explain_key('send', 'user:1', namespace => $1::text) where held", next)
		},
		"the key's row names a deleted follower": func(t *testing.T, e *Env) {
			old := cancelledHolder(t, e)
			Exec(t, e.Pool, "delete from pgqueue.task where id = $1::uuid", e.Create(t, e.Active("user:1")))
			wantText(t, e, "select task_id::text from pgqueue.explain_key('send', 'user:1', namespace => $1::text) where not held", old.ID.String())
			wantStartAfter(t, e, old, e.Create(t, e.Active("user:1")))
		},
		"adopt_pending gives it no key": func(t *testing.T, e *Env) {
			keyless := gen.EnqueueParams{TaskName: "send", Payload: json.RawMessage(`{"key": "user:1"}`)}
			startAndCancel(t, e, e.Add(t, keyless))
			next := e.Add(t, keyless)
			e.Declare(t, gen.DeclareTaskParams{TaskName: "send", ActiveKeySelector: new("$.key")})
			wantText(t, e, adopt, next.String()+" true")
		},
		"adopt_pending does not name it as the holder": func(t *testing.T, e *Env) {
			old := cancelledHolder(t, e)
			next := e.Add(t, gen.EnqueueParams{TaskName: "send", Payload: json.RawMessage(`{"key": "user:1"}`)})
			e.Declare(t, gen.DeclareTaskParams{TaskName: "send", ActiveKeySelector: new("$.key")})
			wantText(t, e, adopt,
				next.String()+" false task "+old.ID.String()+" has the key, but has expired or was cancelled: adopt again when it has ended")
			e.Fail(t, e.Pool, old, gen.TaskStatusDiscarded)
			wantText(t, e, adopt, next.String()+" true")
		},
	})
}
