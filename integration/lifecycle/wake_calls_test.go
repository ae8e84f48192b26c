package lifecycle_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// A wakingCall makes the task "x" claimable, which belongs in the queue q. Its statements lack "select pgqueue.", and <name> stands for
// the ID of the first task with that name. "run QUEUE" claims a task with the lease <lease>, and "wait" lets ten minutes pass.
type wakingCall struct {
	setup []string
	call  string
}

func wakingCalls() []wakingCall {
	const (
		plain   = "enqueue('x', queue => 'q')"
		delayed = "enqueue('x', queue => 'q', delay => '1 day')"
		item    = `'[{"task_name": "x", "queue": "q"}]'`
		group   = `open_group('{"task_name": "x", "queue": "q"}')`
	)
	running := []string{plain, "run q"}
	failed := []string{"enqueue('x', queue => 'q', max_attempts => 1)", "run q", "fail(<x>, 1, 'boom')"}
	suspended := []string{plain, "run q", "await_signal(<x>, 1, 'go', '1 day')", "snooze(<x>, 1, '1 day')"}
	scheduled := []string{`declare_schedule('s', '{"task_name": "x", "queue": "q"}', '* * * * *')`}
	member := []string{group, "enqueue('first', group_id => <x>, max_attempts => 1)", "seal_group(<x>, needs_success => true)"}
	limited := []string{"enqueue('first', resource_keys => '{k}')", "run default", "enqueue('x', queue => 'q', resource_keys => '{k}')", "run q"}
	sequence := []string{"enqueue('first', sequence_key => 's')", "enqueue('x', queue => 'q', sequence_key => 's')"}
	then := func(setup []string, more ...string) []string { return append(setup[:len(setup):len(setup)], more...) }
	calls := []wakingCall{
		{nil, plain},
		{nil, "enqueue_unique('x', queue => 'q')"},
		{nil, "try_enqueue('x', queue => 'q')"},
		{nil, "try_enqueue_unique('x', queue => 'q')"},
		{nil, "enqueue_many(" + item + ")"},
		{nil, "enqueue_arrays('{x}', queues => '{q}')"},
		{[]string{"enqueue('x', queue => 'q', active_key => 'k', delay => '1 day')"}, "enqueue('x', active_key => 'k', on_duplicate => 'LATEST', delay => '0')"},
		{[]string{"enqueue('first')", "run default"}, "spawn_children(<first>, 1, 'step', " + item + ")"},
		{scheduled, "run_schedule_now('s')"},
		{then(scheduled, "wait"), "run_schedules()"},
		{[]string{group}, "seal_group(<x>)"},

		{running, "fail(<x>, 1, 'boom', retry_after => '0')"},
		{running, "fail_many(array[<x>], '{1}', '{boom}', '{0}')"},
		{running, "snooze(<x>, 1, '0')"},
		{running, "snooze_many(array[<x>], '{1}', '{0}')"},
		{running, "hand_back(array[<x>], '{1}')"},
		{running, "close_lease(<lease>)"},
		{then(running, "wait"), "reap_lost()"},
		{then(running, "wait"), "maintain()"},
		{[]string{"declare_task('x', queue => 'q')", "declare_task('first', on_failure => 'x', max_attempts => 1)", "enqueue('first')", "run default"},
			"fail(<first>, 1, 'boom')"},
		{[]string{"enqueue('x', active_key => 'k')", "run default", "enqueue('x', queue => 'q', active_key => 'k', on_duplicate => 'LATEST')"}, "complete(<x>, 1)"},

		{suspended, "send_signal('go', task_id => <x>)"},
		{suspended, "replace_signal(<x>, 'go')"},
		{suspended, "time_out_signals(array[<x>])"},
		{suspended, "delete_step(<x>, 'go')"},

		{failed, "retry(<x>)"},
		{failed, "retry_many(array[<x>])"},
		{failed, "copy_task(<x>)"},
		{failed, `replace_originals(jsonb_build_array('{"task_name": "x", "queue": "q"}' || jsonb_build_object('origin', jsonb_build_object('id', <x>))))`},
		{then(member, "run default", "fail(<first>, 1, 'boom')"), "retry(<x>, ignore_members => true)"},
		{[]string{delayed}, "run_now(array[<x>])"},
		{[]string{delayed}, "reschedule(<x>, delay => '0')"},
		{[]string{"enqueue('x')"}, "change_tasks(array[<x>], 'q')"},
		{[]string{plain, "pause_queue('q')"}, "resume_queue('q')"},
		{[]string{plain, "pause_tasks('x')"}, "resume_tasks('x')"},
		{sequence, "discard(<first>)"},
		{sequence, "discard_many(array[<first>])"},
		{sequence, "cancel(<first>)"},
		{then(limited, "declare_scope('k', 2)", "wait"), "wake_step()"},
		{[]string{"close_scope('k', delay => '1 minute')", "enqueue('x', queue => 'q', resource_keys => '{k}')", "run q", "wait"}, "wake_step()"},
		{limited, "fail(<first>, 1, 'boom')"},
		{limited, "cancel(<first>, force => true)"},
	}
	for _, setup := range [][]string{limited, then(member, "run default"), then(sequence, "run default")} {
		calls = append(calls, wakingCall{setup, "complete(<first>, 1)"}, wakingCall{setup, "complete_many(array[<first>], '{1}')"})
	}
	return calls
}

// L35: each call that makes a task claimable wakes an idle worker.
func TestL35_EveryCallWakesAWorker(t *testing.T) {
	t.Parallel()
	placeholder := regexp.MustCompile(`<\w+>`)
	for _, c := range wakingCalls() {
		t.Run(c.call, func(t *testing.T) {
			t.Parallel()
			f := emptyFleet(t)
			f.NS = "default"
			Exec(t, f.listener, `listen "pgqueue:default"`)
			lease := "'" + Value[string](t, f.Pool, "select pgqueue.open_lease('other', '5 minutes')::text") + "'"
			run := func(statement string) {
				if queue, ok := strings.CutPrefix(statement, "run "); ok {
					statement = "claim(<lease>, '{" + queue + "}')"
				}
				Exec(t, f.Pool, "select pgqueue."+placeholder.ReplaceAllStringFunc(statement, func(name string) string {
					if name == "<lease>" {
						return lease
					}
					return "'" + Value[string](t, f.Pool, "select id::text from pgqueue.task_view where name = $1 order by id limit 1", strings.Trim(name, "<>")) + "'::uuid"
				}))
			}
			for _, statement := range c.setup {
				if f.clock.Forward(t, time.Millisecond); statement == "wait" {
					f.clock.Forward(t, 10*time.Minute)
				} else {
					run(statement)
				}
			}
			f.join("idle", gen.OpenLeaseParams{Queues: []string{"q"}})
			f.woken()
			run(c.call)
			if woken := f.woken(); !strings.Contains(woken, "idle") && !strings.Contains(woken, "all of q") {
				t.Errorf("after %q, it woke %q", c.setup, woken)
			}
			f.clock.Forward(t, 6*time.Second) // the worker sets a timer for a task that is due within its wait_for
			f.poll("idle", 10, 1)
		})
	}
}
