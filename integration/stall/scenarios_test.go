package stall_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
)

// arguments has the calls of each public function that writes. {name} is something that stall.fixture returns.
// The namespace is appended, unless the call has one.
var arguments = map[string][]string{
	"enqueue": {
		`'t', queue => 'shared'`,
		`'t', queue => 'shared', active_key => 'held', on_duplicate => 'LATEST'`,
		`'t', queue => 'shared', active_key => 'theirs', on_duplicate => 'LATEST'`,
		`'t', queue => 'shared', active_key => 'reused', on_duplicate => 'LATEST'`,
		`'t', active_key => 'reused', group_id => '{group}'`,
	},
	"enqueue_unique":     {`'t', active_key => 'held'`, `'t', active_key => 'failed'`},
	"try_enqueue":        {`'t', window_key => 'expired', window_length => '1 hour'`},
	"try_enqueue_unique": {`'t', active_key => 'new', wait => false`},
	"enqueue_many": {
		`'[{"task_name": "t", "active_key": "held", "on_duplicate": "LATEST"}, {"task_name": "t", "active_key": "new"}]'`,
		`'[{"task_name": "t", "active_key": "reused"}, {"task_name": "t", "after": [1]}]'`,
	},
	"enqueue_arrays": {`'{t,t}', active_keys => '{held,new}'`},
	"open_group":     {`'{"task_name": "t"}'`},
	"seal_group":     {`'{group}'`},

	"open_lease":  {`'another'`},
	"renew_lease": {`'{lease}'`},
	"close_lease": {`'{lease}'`, `'{lease}', array['{running}']::uuid[]`},
	"claim": {
		`'{lease}', '{shared}', 20`, `'{lease}', '{shared}', 1, '0'`, `'{lease}', '{fair}', 20`, `'{lease}', '{fair}', 1`,
		`'{lease}', '{idle,unknown}', 1, '1 hour'`,
	},
	"report_stuck": {`'{lease}', array['{running}']::uuid[], '{1}'`},
	"drain_step":   {`'{lease}'`},

	"complete":       {`'{running}', 1`},
	"complete_many":  {`array['{running}', '{running2}']::uuid[], '{1,1}'`},
	"fail":           {`'{running}', 1, 'boom'`, `'{running}', 1, 'boom', discard => true`},
	"fail_many":      {`array['{running}', '{running2}']::uuid[], '{1,1}', '{a,b}'`},
	"snooze":         {`'{running}', 1, '0'`},
	"snooze_many":    {`array['{running}', '{running2}']::uuid[], '{1,1}', '{0,0}'`},
	"hand_back":      {`array['{running}', '{running2}']::uuid[], '{1,1}'`},
	"list_locked":    {`array['{running}', '{running2}']::uuid[], '{1,1}'`},
	"set_progress":   {`'{running}', 1, '1'`},
	"guard":          {`'{running}', 1`},
	"save_step":      {`'{running}', 1, 'step'`},
	"get_checkpoint": {`'{running}', 1`},
	"sleep":          {`'{running}', 1, 'nap', '1 hour'`},
	"await_signal":   {`'{running}', 1, 'go', '0'`},
	"send_signal":    {`'go', task_id => '{asleep}'`, `'go', task_id => '{running}'`},

	"reap_lost":     {``},
	"release_stale": {``},
	"archive_step":  {``},
	"prune_step":    {``},
	"prune":         {`'0', '0'`},
	"wake_step":     {``},
	"maintain":      {`'0', '0'`},
	"recount_tasks": {``},
	"run_schedules": {``},

	"retry":      {`'{failed}'`},
	"discard":    {`'{ready}'`},
	"cancel":     {`'{ready}'`, `'{running}'`, `'{running}', force => true`},
	"reschedule": {`'{ready}', delay => '1 hour'`},
	"run_now":    {`array['{ready}']::uuid[]`, `array['{asleep}']::uuid[], '1 minute'`},

	"pause_queue":         {`'idle'`, `'unknown'`},
	"resume_queue":        {`'paused'`},
	"declare_scope":       {`'theirs', 2`},
	"close_scope":         {`'theirs', delay => '1 hour'`},
	"set_fairness_weight": {`'a', 3`},
	"set_retention":       {`'1 day'`},
	"declare_task":        {`'t', max_attempts => 3`},
	"adopt_pending":       {`'declared'`},
	"forget_window":       {`'t', 'open'`},
	"delete_namespace":    {`namespace => 'another'`},

	"declare_schedule":  {`'due', '{"task_name": "t"}', '@daily'`},
	"declare_schedules": {`'owner', '[{"name": "new", "task": {"task_name": "t"}, "cron": "@daily"}]'`},
	"next_tick":         {`'@daily'`},
	"end_schedule":      {`'due'`},
	"pause_schedule":    {`'due'`},
	"resume_schedule":   {`'due'`},
	"run_schedule_now":  {`'due'`},

	"grant_producer": {`'pg_monitor'`},
	"grant_worker":   {`'pg_monitor'`},
	"grant_reader":   {`'pg_monitor'`},
	"grant_admin":    {`'pg_monitor'`},
	"revoke_grants":  {`'pg_monitor'`},
	"renew_grants":   {``},
	"distribute":     {``},
}

// alsoTuned are the functions that take other paths with fairness weights or a retention of 0.
var alsoTuned = []string{"claim", "complete", "complete_many"}

// scenario is one call whose transaction stays open.
type scenario struct {
	name  string
	call  string
	tuned bool
}

// scenarios has the calls of every public function that the catalog lists as volatile.
func scenarios(t *testing.T, db gen.DB) (found []scenario) {
	t.Helper()
	const writers = `select p.proname::text from pg_proc p
		where p.pronamespace = 'pgqueue'::regnamespace and p.proname !~ '^_' and p.provolatile = 'v' and p.prokind = 'f'`
	namespaced := values[string](t, db, writers+" and 'namespace' = any (p.proargnames)")
	for _, function := range values[string](t, db, writers+" order by 1") {
		if arguments[function] == nil {
			t.Errorf("pgqueue.%s has no scenario", function)
		}
		for i, list := range arguments[function] {
			if slices.Contains(namespaced, function) && !strings.Contains(list, "namespace =>") {
				list = strings.TrimPrefix(list+", namespace => '{ns}'", ", ")
			}
			s := scenario{name: fmt.Sprint(function, "_", i+1), call: fmt.Sprintf("select pgqueue.%s(%s)", function, list)}
			found = append(found, s)
			if slices.Contains(alsoTuned, function) {
				found = append(found, scenario{name: s.name + "_tuned", call: s.call, tuned: true})
			}
		}
	}
	return found
}

// end is the statement that ends the scenario's transaction. A grant would change the database for later cases.
func (s scenario) end() string {
	if strings.HasPrefix(s.name, "grant_") {
		return "rollback"
	}
	return "commit"
}
