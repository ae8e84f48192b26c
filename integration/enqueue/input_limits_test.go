package enqueue_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// P1: every JSON argument is refused for its size before it is searched, and for its nesting. Only the message shows the former.
func TestP1_JSONLimits(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	id := Value[string](t, e.Pool, "select task_id::text from pgqueue.enqueue('t')")
	Exec(t, e.Pool, "select pgqueue.claim(pgqueue.open_lease('w'))")
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	large := `"` + strings.Repeat("x", 6<<20) + `"`
	for _, call := range []string{
		"enqueue('t', v)", "enqueue('t', metadata => v)", "enqueue_many(jsonb_build_array(jsonb_build_object('task_name', 't', 'payload', v)))",
		"declare_schedule('s', jsonb_build_object('task_name', 't', 'payload', v), every => '1 hour')",
		"unique_key('t', v)", "fingerprint('t', metadata => v)", "explain_edits(array[id], v)", "explain_copies(array[id], resolve => true, payload => v)",
		"find_tasks(payload_contains => v)", "find_tasks(metadata_contains => v)", "explain_signal(id, 's', v)", "send_signal('s', v, id)",
		"save_step(id, 1, 's', v)", "set_progress(id, 1, v)", "complete(id, 1, v)",
	} {
		query := "select pgqueue." + call + " from (select $1::text::jsonb as v, $2::text::uuid as id) a"
		WantInvalidArgument(t, ErrorOf(e.Pool.Exec(t.Context(), query, large, id)), "has more than the")
		WantInvalidArgument(t, ErrorOf(e.Pool.Exec(t.Context(), query, nested(501), id)), "is nested more than 500 levels deep")
		Exec(t, e.Pool, query, nested(500), id)
	}
	// Small numbers have the most bytes as jsonb for their text.
	Exec(t, e.Pool, "select pgqueue.enqueue('t', metadata => $1::text::jsonb)", "["+strings.Repeat("0,", 65536/3-1)+"0]")
}

func TestListLimits(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	const ids, numbers = "array_fill(id, '{1000001}')", "array_fill(1, '{1000001}')"
	calls := map[string]string{
		"heartbeat(id, " + ids + ", " + numbers + ")":                           "task_ids has 1000001 tasks",
		"snooze_many(" + ids + ", null, null)":                                  "task_ids has 1000001 tasks",
		"fail_many(" + ids + ", null, null)":                                    "task_ids has 1000001 tasks",
		"list_settled(" + ids + ")":                                             "task_ids has 1000001 tasks",
		"close_lease(id, keep => " + ids + ")":                                  "keep has 1000001 tasks",
		"find_tasks(among => array_fill(id, '{250001}'))":                       "among has 250001 tasks",
		"claim(id, array_fill('q'::text, '{1001}'))":                            "queues has 1001 names",
		"declaration_warnings('type', array_fill('t'::text, '{250001}'), 1)":    "names has 250001 names",
		"delete_step_errors(id, 1, names => array_fill('s'::text, '{250001}'))": "names has 250001 names",
		"find_tasks(error_contains => repeat('x', 1048577))":                    "more than the 1048576 bytes",
	}
	for name := range strings.FieldsSeq("complete_many guard_many hand_back list_locked") {
		calls[fmt.Sprintf("%s(%s, %s)", name, ids, numbers)] = "task_ids has 1000001 tasks"
	}
	for call, want := range calls {
		WantInvalidArgument(t, ErrorOf(e.Pool.Exec(t.Context(), "select pgqueue."+call+" from pgqueue.open_lease('w') id")), want)
	}
}

// longValueErrors passes a long value to each text or JSON argument of each public function, and returns the arguments whose error repeats
// it. The other arguments get plausible values. Every call is rolled back.
const longValueErrors = `create function pg_temp.long_value_errors() returns setof text language plpgsql as $$
declare
	v_task uuid := (select task_id from pgqueue.enqueue('t'));
	v_lease uuid := pgqueue.open_lease('w');
	v_long text;
	v_tested record;
	v_arguments text;
	v_detail text;
	v_hint text;
begin
	perform pgqueue.claim(v_lease);
	for v_tested in
		select p.oid, p.proname, a.name, p.pronargs - p.pronargdefaults as required
		from pg_proc p, unnest(p.proargnames[:p.pronargs], p.proargtypes::oid[]) a (name, type)
		where p.pronamespace = 'pgqueue'::regnamespace and p.proname !~ '^_' and a.type = any ('{text,text[],jsonb}'::regtype[])
	loop
		foreach v_long in array array[repeat('x', 6000), repeat('*{', 3000)] loop
			select string_agg(format('%I => %L::%s', a.name, case
					when a.name = v_tested.name then case a.type::regtype::text
						when 'text' then v_long when 'jsonb' then jsonb_build_object(v_long, v_long)::text else array[v_long]::text end
					else coalesce(
						jsonb_build_object('cron', '* * * * *', 'kind', 'type', 'lease_id', v_lease, 'task', '{"task_name": "t"}') ->> a.name,
						jsonb_build_object('text', 't', 'uuid', v_task, 'integer', '1', 'interval', '1s', 'jsonb', '[]', 'text[]', '{t}',
							'uuid[]', array[v_task]::text, 'integer[]', '{1}', 'timestamp with time zone', now()) ->> a.type::regtype::text)
				end, a.type::regtype), ', ')
			into v_arguments
			from pg_proc p, unnest(p.proargnames[:p.pronargs], p.proargtypes::oid[]) with ordinality a (name, type, position)
			where p.oid = v_tested.oid and (a.position <= v_tested.required or a.name in (v_tested.name, 'cron'));
			begin
				execute format('select pgqueue.%I(%s)', v_tested.proname, v_arguments);
				raise 'accepted';
			exception when others then
				get stacked diagnostics v_detail = pg_exception_detail, v_hint = pg_exception_hint;
				if length(sqlerrm || v_detail || v_hint) > 5000 or sqlstate = '42883' then
					return next format('%s(%s): %s', v_tested.proname, v_tested.name, left(sqlerrm, 80));
				end if;
			end;
		end loop;
	end loop;
end
$$`

func TestErrorsQuoteOnlyTheBeginning(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	tx, err := NewEnv(t).Pool.Begin(t.Context())
	NoError(t, err)
	defer func() { NoError(t, tx.Rollback(t.Context())) }()
	Exec(t, tx, longValueErrors)
	for _, argument := range Value[[]string](t, tx, "select array(select distinct pg_temp.long_value_errors())") {
		t.Error(argument)
	}
}
