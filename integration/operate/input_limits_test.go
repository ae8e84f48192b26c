package operate_test

import (
	"net/http"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// deepJSON returns an object with the given depth, as PostgreSQL prints it.
func deepJSON(depth int) string {
	return `{"a": ` + strings.Repeat("[", depth-1) + strings.Repeat("]", depth-1) + "}"
}

// storeDeepTask stores a task as a release without a limit for nesting could have, and returns its ID.
func storeDeepTask(t *testing.T, e *Env, namespace string, depth int) string {
	t.Helper()
	id := Value[string](t, e.Pool, "select task_id::text from pgqueue.enqueue('deep', namespace => $1)", namespace)
	Exec(t, e.Pool, "update pgqueue.task_live set payload = $1::text::jsonb, metadata = $1::text::jsonb where id = $2::text::uuid",
		deepJSON(depth), id)
	return id
}

// P1: a stored task can be shown, exported and copied whatever its nesting, even beyond the 10,000 levels of encoding/json.
func cliDeepValues(t *testing.T, bin string) {
	for depth, quote := range map[int]string{2000: "", 10002: `"`} {
		s, e := NewCLIEnv(t, bin)
		id, text := storeDeepTask(t, e, "default", depth), deepJSON(depth)
		WantInOutput(t, s.Run(t, "", "task", id), text)
		WantInOutput(t, s.Run(t, "", "task", id, "--json"), `"payload":`+quote+"{", text[len(`{"a": `):]+quote+",")
		WantInOutput(t, s.Run(t, "", "export", "--status", "READY"), `"payload":`+strings.ReplaceAll(text, " ", ""))
		s.Run(t, "", "copy", "--status", "READY", "--merge", `{"b":1}`, "--yes")
		s.Run(t, "", "copy", id, "--keep-original")
		if n := Value[int](t, e.Pool, "select count(*) from pgqueue.task_view where payload -> 'a' = $1::text::jsonb -> 'a'", text); n != 3 {
			t.Errorf("%d tasks have the deep payload, want 3", n)
		}
		s.Fails(t, 1, deepJSON(501), "nested more than 500 levels", "enqueue", "deep", "--payload", "-")
	}
}

func cliOversizedInput(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	for field, want := range map[string]string{
		`"delay":"` + strings.Repeat("1s", 101) + `"`:                     "delay: it has 202 bytes, at most 200 are allowed",
		`"resource_costs":{` + strings.Repeat(`"k":1,`, 20000) + `"k":1}`: "resource_costs: it has 120007 bytes, at most 65536 are allowed",
		`"` + strings.Repeat("x", 20000) + `":1`:                          `x"; valid fields are`,
	} {
		said := s.Fails(t, 1, `{"task":"t",`+field+"}\n", "1 failed", "enqueue", "--ndjson", "-")
		if WantInOutput(t, said, want); len(said) > 1000 {
			t.Errorf("the error has %d bytes", len(said))
		}
	}
	if n := Value[int](t, e.Pool, "select count(*) from pgqueue.task_view"); n != 0 {
		t.Errorf("%d tasks were enqueued", n)
	}
}

func TestP1_DeepTaskInWebUI(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	ui, id := e.UI(t, pgqueueui.Options{AllowWrite: true}), storeDeepTask(t, e, e.NS, 2000)
	if page := ui.Get(t, "/tasks/"+id, http.StatusOK, strings.Repeat("[", 1999)); len(page) > 100_000 {
		t.Errorf("the page has %d bytes", len(page))
	}
	form := ui.Get(t, "/operate?do=copy&id="+id, http.StatusOK)
	ui.Get(t, submitPage(t, ui, "/operate", form).RedirectPath(t), http.StatusOK, "This is the copy", strings.Repeat("[", 1999))
}

// P1: the limit for nesting loses no work that was stored before it existed.
func TestP1_StoredNestingIsPassedOn(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	Exec(t, e.Pool, `select pgqueue.declare_task('cleanup', resource_keys => '{api}'), pgqueue.declare_task('deep', on_failure => 'cleanup'),
		pgqueue.declare_schedule('s', '{"task_name": "tick"}', every => '1 hour')`)
	storeDeepTask(t, e, "default", 501)
	Exec(t, e.Pool, "select pgqueue.fail(id, lease_number, 'no', discard => true) from pgqueue.claim(pgqueue.open_lease('w'))")
	Exec(t, e.Pool, "update pgqueue.schedule set next_at = now() - interval '2 hours', due_at = now(), task = task || $1::text::jsonb",
		`{"payload": `+deepJSON(501)+"}")
	Exec(t, e.Pool, "select pgqueue.run_schedules()")
	const query = `select string_agg(name || coalesce(resource_keys::text, ''), ' ' order by name) from pgqueue.task
		where status = 'READY' and payload = $1::text::jsonb`
	if got := Value[string](t, e.Pool, query, deepJSON(501)); got != "cleanup{api} tick" {
		t.Errorf("the new tasks are %q", got)
	}
}
