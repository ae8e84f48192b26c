package enqueue_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// B2: a malformed batch is rejected as a whole before anything is written, with a message that locates the mistake. This also holds with
// continue_on_conflict, which applies only to the items of a well-formed batch.
func TestB2_BadInput(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	for items, want := range map[string]string{
		`{}`:                              "items must be a JSON array of objects, it is object",
		`"[]"`:                            "items must be a JSON array of objects, it is string",
		`null`:                            "items must be a JSON array of objects, it is null",
		`[{"task_name": "a"}, 1]`:         "item 2 is not an object",
		`[[]]`:                            "item 1 is not an object",
		`[null]`:                          "item 1 is not an object",
		`[{"task_name": "a", "que": 1}]`:  `item 1 has an unknown field "que"`,
		`[{"": 0}]`:                       `item 1 has an unknown field ""`,
		`[{"task_name": 1}]`:              "item 1: task_name is 1, it must be a JSON string",
		`[{}, {"active_key": 42}]`:        "item 2: active_key is 42, it must be a JSON string",
		`[{"active_key": {"a": 1}}]`:      `item 1: active_key is {"a": 1}, it must be a JSON string`,
		`[{"queue": true}]`:               "item 1: queue is true, it must be a JSON string",
		`[{"priority": "high"}]`:          `item 1: priority is "high", it must be a whole number`,
		`[{"priority": 1.5}]`:             "item 1: priority is 1.5, it must be a whole number",
		`[{"max_attempts": 99999999999}]`: "item 1: max_attempts is 99999999999, it must be a whole number",
		`[{"delay": 5}]`:                  "item 1: delay is 5, it must be a JSON string",
		`[{"resource_keys": "r"}]`:        `item 1: resource_keys is "r", it must be a JSON array of strings`,
		`[{"resource_keys": ["r", 1]}]`:   `item 1: resource_keys is ["r", 1], it must be a JSON array of strings`,
		`[{"unique": "yes"}]`:             `item 1: unique is "yes", it must be a JSON boolean`,
		`[{"unique": 1}]`:                 "item 1: unique is 1, it must be a JSON boolean",
	} {
		for _, onConflict := range []bool{false, true} {
			_, err := gen.EnqueueMany(t.Context(), e.Pool, gen.EnqueueManyParams{Items: json.RawMessage(items), ContinueOnConflict: &onConflict, Namespace: &e.NS})
			if failed := WantError(t, err, "22023"); failed.Message != want {
				t.Errorf("%s: the message is %q, want %q", items, failed.Message, want)
			}
		}
	}
	// A value that does not parse is reported with its item's number.
	for _, member := range []string{"delay", "run_after", "backoff"} {
		items := json.RawMessage(fmt.Sprintf(`[{"task_name": "a"}, {"task_name": "a", "%s": "soonish"}]`, member))
		_, err := gen.EnqueueMany(t.Context(), e.Pool, gen.EnqueueManyParams{Items: items, Namespace: &e.NS})
		if failed := WantError(t, err, "22023"); !strings.HasPrefix(failed.Message, "item 2: ") || !strings.Contains(failed.Message, `"soonish"`) {
			t.Errorf("%s: the message is %q", member, failed.Message)
		}
	}
	_, err := e.Pool.Exec(t.Context(), "select pgqueue.enqueue_many(null)")
	if failed := WantError(t, err, "22023"); !strings.Contains(failed.Message, "it is NULL") {
		t.Errorf("the message is %q", failed.Message)
	}
	long := strings.Repeat("n", 49)
	_, err = gen.EnqueueMany(t.Context(), e.Pool, gen.EnqueueManyParams{Items: json.RawMessage(`[]`), Namespace: &long})
	WantError(t, err, "22023")
	if n := Value[int](t, e.Pool, "select count(*) from pgqueue.task"); n != 0 {
		t.Errorf("%d tasks were written", n)
	}

	// An empty batch is valid. So is an item that sets its optional fields to null instead of omitting them.
	if got := e.EnqueueMany(t, e.Pool, []BatchItem{}); len(got) != 0 {
		t.Errorf("an empty batch answers %s", Show(got))
	}
	got, err := gen.EnqueueMany(t.Context(), e.Pool, gen.EnqueueManyParams{Namespace: &e.NS, Items: json.RawMessage(`[{"task_name": "a", "payload": null,
		"queue": null, "priority": null, "run_after": null, "delay": null, "active_key": null, "window_key": null, "window_length": null, "max_attempts": null,
		"backoff": null, "max_backoff": null, "timeout": null, "lease": null, "resource_keys": null, "metadata": null, "unique": null}]`)})
	if err != nil || len(got) != 1 {
		t.Fatalf("%s, %v", Show(got), err)
	}
	WantCreated(t, got[0])
}

// B5: one call accepts 10,000 items. The work grows linearly with the number of items, for new keys and for duplicates, whether or not the
// batch contains a window key. Work is measured in buffer pages accessed.
func TestB5_GrowsLinearly(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the coordinator does not count the pages of the shards")
	e, clock := NewClockEnv(t, pgtest.Alone())
	clock.Stop(t, Noon) // a batch that takes over 250 ms writes one more index entry for each task (see _create_tasks)
	conn := e.Session(t, ReadCommitted)
	const call = `select count(*) from pgqueue.enqueue_many((
		select jsonb_agg(jsonb_build_object('task_name', 'send', 'active_key', 'k' || g, 'payload', g) %s)
		from generate_series(1, %d) g), namespace => '%s')`
	pages := func(path string, ns string, n int) float64 {
		t.Helper()
		window := ""
		if path == "exact" {
			window = `|| case when g = 1 then '{"window_key": "w", "window_length": "1 hour"}' else '{}'::jsonb end`
		}
		return float64(PagesRead(t, conn, fmt.Sprintf(call, window, n, ns)))
	}
	for _, path := range []string{"set-based", "exact"} {
		first := map[string]float64{}
		for _, n := range []int{1000, 5000} {
			ns := e.NewNamespace().NS
			for _, keys := range []string{"new", "held"} {
				perItem := pages(path, ns, n) / float64(n)
				t.Logf("%s, %s keys, %d items: %.1f pages for each", path, keys, n, perItem)
				if first[keys] == 0 {
					first[keys] = perItem
				} else if perItem > 1.3*first[keys] {
					t.Errorf("%s, %s keys: %.1f pages for each of %d items, %.1f of 1000", path, keys, perItem, n, first[keys])
				}
			}
		}
	}

	e = e.NewNamespace()
	const n = 10000
	all := make([]BatchItem, n)
	for i := range all {
		all[i] = BatchItem{Request: e.Active(fmt.Sprint(i % (n - 1)))}
		all[i].Payload = json.RawMessage(fmt.Sprintf(`{"n": %d}`, i))
	}
	got := e.EnqueueMany(t, e.Pool, all)
	for _, r := range got[:n-1] {
		WantCreated(t, r)
	}
	WantReused(t, got[n-1], *got[0].TaskID, gen.DuplicateMatchActive)
	if stored := e.Tasks(t); stored != n-1 {
		t.Errorf("%d tasks are stored", stored)
	}
	CheckInvariants(t, e.Pool)
}

// B2: enqueue_arrays rejects inconsistent or invalid arguments before anything is written. The message names the argument or item at fault.
func TestB2_BadArrays(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	for arguments, want := range map[string]string{
		`'{a,b}', active_keys => '{k}'`:               "active_keys has 1 elements, task_names has 2: they must agree",
		`'{a}', payloads => '[1, 2]'`:                 "payloads has 2 elements, task_names has 1: they must agree",
		`'{a}', payloads => '{"a": 1}'`:               "payloads must be a JSON array",
		`'{a}', metadata => '1'`:                      "metadata must be a JSON array",
		`'{a}', resource_keys => 'null'`:              "resource_keys must be a JSON array",
		`'{}', uniques => '{true}'`:                   "uniques has 1 elements, task_names has 0: they must agree",
		`null`:                                        "task_names is required",
		`'{a,null}'`:                                  "item 2: task_name is required",
		`'{a,b}', active_keys => '{null,""}'`:         "item 2: invalid_key: active_key is empty",
		`'{a,b}', delays => '{1 s,-1 s}'`:             "item 2: delay is -00:00:01, it must not be negative, nor longer than 1000 years",
		`'{a}', backoffs => '{1 month}'`:              "item 1: backoff is 1 mon, it must be positive, at most 3650 days, in whole milliseconds, without months and years",
		`'{a}', namespace => repeat('n', 49)`:         "namespace has 49 bytes, at most 48 are allowed",
		`'{a}', resource_keys => '[["r", 1]]'`:        `item 1: resource_keys is ["r", 1], it must be an array of strings`,
		`'{a}', resource_keys => '[["r"], ["s"]]'`:    "resource_keys has 2 elements, task_names has 1: they must agree",
		`'{a}', resource_keys => '[["r", "\u0001"]]'`: "item 1: invalid_key: resource key has control character U+0001",
	} {
		_, err := e.Pool.Exec(t.Context(), "select pgqueue.enqueue_arrays("+arguments+")")
		var failed *pgconn.PgError
		if !errors.As(err, &failed) || failed.Message != want {
			t.Errorf("%s: %v, want %q", arguments, err, want)
		}
	}
	if n := Value[int](t, e.Pool, "select count(*) from pgqueue.task"); n != 0 {
		t.Errorf("%d tasks were written", n)
	}
	if n := Value[int](t, e.Pool, "select count(*) from pgqueue.enqueue_arrays('{}', payloads => '[]')"); n != 0 {
		t.Errorf("an empty batch answers %d receipts", n)
	}
}
